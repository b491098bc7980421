// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/bounded"
)

// maxObjects limits a listing. It allows hourly snapshots for eleven years.
const maxObjects = 100_000

const defaultRegion = "us-east-1"

// Bucket is a Store in an S3 bucket.
type Bucket struct {
	name, prefix string

	// detecting looks the region up. It is nil if one is configured.
	client, detecting *minio.Client
}

// NewBucket returns the Store PREFIX/NAMESPACE/CLUSTER in the target's bucket.
func NewBucket(target controlplanev1.S3Target, secret *corev1.Secret, cluster types.NamespacedName) (Bucket, error) {
	id := strings.TrimSpace(string(secret.Data["accessKeyID"]))
	key := strings.TrimSpace(string(secret.Data["secretAccessKey"]))
	if id == "" || key == "" {
		return Bucket{}, fmt.Errorf("the Secret %s must have the keys accessKeyID and secretAccessKey", secret.Name)
	}

	scheme, host, _ := strings.Cut(target.Endpoint, "://")

	secure := scheme == "https"

	clientIn := func(region string) (*minio.Client, error) {
		transport, err := minio.DefaultTransport(secure)
		if err != nil {
			return nil, err
		}

		return minio.New(host, &minio.Options{
			Creds: credentials.NewStaticV4(id, key, ""), Secure: secure, Region: region, MaxRetries: 3, Transport: bounded.Transport(transport),
		})
	}

	bucket := Bucket{name: target.Bucket, prefix: path.Join("/", target.Prefix, cluster.Namespace, cluster.Name)[1:] + "/"}

	var err error
	if bucket.client, err = clientIn(cmp.Or(target.Region, defaultRegion)); err == nil && target.Region == "" {
		bucket.detecting, err = clientIn("")
	}

	if err != nil {
		return Bucket{}, fmt.Errorf("etcdSnapshot.s3.endpoint is invalid: %w", err)
	}

	return bucket, nil
}

// inRegion returns the client that detects the bucket's region if that works, which not every S3 service supports.
// Otherwise, it returns the one for the configured or default region.
func (b Bucket) inRegion(ctx context.Context) *minio.Client {
	if b.detecting != nil {
		if _, err := b.detecting.GetBucketLocation(ctx, b.name); err == nil {
			return b.detecting
		}
	}

	return b.client
}

// Put implements Store.
func (b Bucket) Put(ctx context.Context, name string, content io.Reader) error {
	u := upload{client: minio.Core{Client: b.inRegion(ctx)}, bucket: b.name, key: b.prefix + name}

	return b.describe(u.run(ctx, content))
}

// Get implements Store.
func (b Bucket) Get(ctx context.Context, name string, to io.Writer) error {
	object, err := b.inRegion(ctx).GetObject(bounded.Streamed(ctx), b.name, b.prefix+name, minio.GetObjectOptions{})
	if err != nil {
		return b.describe(err)
	}
	defer object.Close() //nolint:errcheck // It is only read.

	_, err = io.Copy(to, object)

	return b.describe(err)
}

// List implements Store.
func (b Bucket) List(ctx context.Context) ([]Object, error) {
	var objects []Object

	for object := range b.inRegion(ctx).ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.prefix}) {
		if object.Err != nil {
			return nil, b.describe(object.Err)
		}

		if len(objects) == maxObjects {
			return nil, fmt.Errorf("bucket %s has more than the limit of %d objects below %s; delete some, or change etcdSnapshot.s3.prefix", b.name, maxObjects, b.prefix)
		}

		objects = append(objects, Object{Name: strings.TrimPrefix(object.Key, b.prefix), Size: object.Size})
	}

	// The iterator ends without an error once the context has ended.
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("the listing of bucket %s is incomplete: %w", b.name, err)
	}

	return objects, nil
}

// Delete implements Store.
func (b Bucket) Delete(ctx context.Context, name string) error {
	return b.describe(b.inRegion(ctx).RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{}))
}

// describe returns an S3 error without the server's message, which may quote credentials, or the URL, which varies.
func (b Bucket) describe(err error) error {
	if response, ok := errors.AsType[minio.ErrorResponse](err); ok {
		return fmt.Errorf("bucket %s responded with %d %.40s; check etcdSnapshot.s3 and its credentials", b.name, response.StatusCode, response.Code)
	}

	if request, ok := errors.AsType[*url.Error](err); ok {
		return fmt.Errorf("bucket %s is unreachable: %w", b.name, request.Err)
	}

	return err
}
