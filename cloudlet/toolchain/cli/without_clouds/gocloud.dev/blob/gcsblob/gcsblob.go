// Package gcsblob names Google's storage, so that Pulumi asks package authhelpers, which refuses it.
package gcsblob

import (
	"context"
	"errors"
	"net/url"

	"gocloud.dev/blob"
)

const Scheme = "gs"

type known struct{}

func init() { blob.DefaultURLMux().RegisterBucket(Scheme, known{}) }

func (known) OpenBucketURL(context.Context, *url.URL) (*blob.Bucket, error) {
	return nil, errors.ErrUnsupported
}
