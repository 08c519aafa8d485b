// Package azurekeyvault leaves out a cloud's service for keys.
package azurekeyvault

import (
	"errors"

	"github.com/Azure/azure-sdk-for-go/sdk/security/keyvault/azkeys"
)

const Scheme = "azurekeyvault"

func DefaultClientMaker(string) (azkeys.Client, error) { return nil, errors.ErrUnsupported }
