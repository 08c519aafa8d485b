// Package azureblob refuses a state in Microsoft's storage.
package azureblob

import (
	"context"
	"errors"
	"net/url"

	"gocloud.dev/blob"
)

const Scheme = "azblob"

type URLOpener struct {
	MakeClient        any
	ServiceURLOptions struct{}
}

var NewDefaultClient any

func NewDefaultServiceURLOptions() *struct{} { return &struct{}{} }

func (*URLOpener) OpenBucketURL(context.Context, *url.URL) (*blob.Bucket, error) {
	return nil, errors.New("cloudlet built this Pulumi without Microsoft's storage; `make ready` adds it if PULUMI_BACKEND_URL names it")
}

func init() { blob.DefaultURLMux().RegisterBucket(Scheme, &URLOpener{}) }
