// Package s3blob refuses a state in Amazon's storage.
package s3blob

import (
	"context"
	"errors"
	"net/url"

	"gocloud.dev/blob"
)

type refusal struct{}

func init() { blob.DefaultURLMux().RegisterBucket("s3", refusal{}) }

func (refusal) OpenBucketURL(context.Context, *url.URL) (*blob.Bucket, error) {
	return nil, errors.New("cloudlet built this Pulumi without Amazon's storage; `make ready` adds it if PULUMI_BACKEND_URL names it")
}
