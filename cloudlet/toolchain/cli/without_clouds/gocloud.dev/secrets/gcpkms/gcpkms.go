// Package gcpkms names Google's service for keys. Package authhelpers refuses it.
package gcpkms

import (
	"context"
	"errors"
	"net/url"

	"gocloud.dev/secrets"
)

const Scheme = "gcpkms"

type URLOpener struct{ Client any }

func Dial(context.Context, any) (client any, closes func(), err error) {
	return nil, func() {}, errors.ErrUnsupported
}

func (URLOpener) OpenKeeperURL(context.Context, *url.URL) (*secrets.Keeper, error) {
	return nil, errors.ErrUnsupported
}
