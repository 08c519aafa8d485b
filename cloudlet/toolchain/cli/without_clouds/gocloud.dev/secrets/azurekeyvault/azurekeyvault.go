// Package azurekeyvault leaves out a cloud's service for keys.
package azurekeyvault
