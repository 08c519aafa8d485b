// Package awskms leaves out a cloud's service for keys.
package awskms
