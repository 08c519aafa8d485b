// Package hashivault leaves out Vault as a service for keys.
package hashivault
