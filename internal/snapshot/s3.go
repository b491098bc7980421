// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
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
)

// partSize is the upload buffer. With S3's limit of 10,000 parts, it allows snapshots of 80 GB.
const partSize = 8 << 20

// Bucket is a Store in an S3 bucket.
type Bucket struct {
	client       *minio.Client
	name, prefix string
}

// NewBucket returns the Store PREFIX/NAMESPACE/CLUSTER in the target's bucket.
func NewBucket(target controlplanev1.S3Target, secret *corev1.Secret, cluster types.NamespacedName) (Bucket, error) {
	id, key := strings.TrimSpace(string(secret.Data["accessKeyID"])), strings.TrimSpace(string(secret.Data["secretAccessKey"]))
	if id == "" || key == "" {
		return Bucket{}, fmt.Errorf("the Secret %s must have the keys accessKeyID and secretAccessKey", secret.Name)
	}

	scheme, host, _ := strings.Cut(target.Endpoint, "://")

	// Without a region, the client takes it from an AWS host name, or else queries the bucket.
	client, err := minio.New(host, &minio.Options{
		Creds: credentials.NewStaticV4(id, key, ""), Secure: scheme == "https", Region: target.Region, MaxRetries: 3,
	})
	if err != nil {
		return Bucket{}, fmt.Errorf("etcdSnapshot.s3.endpoint is invalid: %w", err)
	}

	return Bucket{client, target.Bucket, path.Join("/", target.Prefix, cluster.Namespace, cluster.Name)[1:] + "/"}, nil
}

// Put implements Store. The server verifies each part against its MD5 sum.
func (b Bucket) Put(ctx context.Context, name string, content io.Reader) error {
	_, err := b.client.PutObject(ctx, b.name, b.prefix+name, content, -1, minio.PutObjectOptions{PartSize: partSize, SendContentMd5: true})

	return b.describe(err)
}

// List implements Store.
func (b Bucket) List(ctx context.Context) ([]string, error) {
	var names []string

	for object := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.prefix}) {
		if object.Err != nil {
			return nil, b.describe(object.Err)
		}

		names = append(names, strings.TrimPrefix(object.Key, b.prefix))
	}

	return names, nil
}

// Delete implements Store.
func (b Bucket) Delete(ctx context.Context, name string) error {
	return b.describe(b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{}))
}

// describe drops the server's message, which may quote credentials, and the URL, which differs for each attempt.
func (b Bucket) describe(err error) error {
	if response, ok := errors.AsType[minio.ErrorResponse](err); ok {
		return fmt.Errorf("bucket %s responded with %d %.40s; check etcdSnapshot.s3 and its credentials", b.name, response.StatusCode, response.Code)
	}

	if request, ok := errors.AsType[*url.Error](err); ok {
		return fmt.Errorf("bucket %s is unreachable: %w", b.name, request.Err)
	}

	return err
}
