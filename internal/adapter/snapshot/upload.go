// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"io"
	"time"

	"github.com/minio/minio-go/v7"
)

// partSize is the size of every part but the last. S3 requires at least 5 MiB, and R2 that the parts are equal. With
// the limit of 10,000 parts, it allows snapshots of 80 GB.
const partSize = 8 << 20

// abortTimeout limits the removal of a failed upload's parts.
const abortTimeout = 5 * time.Second

// upload is one multipart upload. The client's PutObject does not fit: it chooses its method by the endpoint's name,
// and has none for Google Cloud Storage that verifies a stream of unknown length.
type upload struct {
	client      minio.Core
	bucket, key string
}

// run stores content under the key, or nothing if it fails.
func (u upload) run(ctx context.Context, content io.Reader) error {
	id, err := u.client.NewMultipartUpload(ctx, u.bucket, u.key, minio.PutObjectOptions{})
	if err != nil {
		return err
	}

	parts, err := u.sendParts(ctx, id, content)
	if err == nil {
		_, err = u.client.CompleteMultipartUpload(ctx, u.bucket, u.key, id, parts, minio.PutObjectOptions{})
	}

	if err != nil {
		aborting, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()

		_ = u.client.AbortMultipartUpload(aborting, u.bucket, u.key, id) // The first error is the cause.
	}

	return err
}

// sendParts sends each part with its MD5 sum, which the server verifies. Not every service supports newer checksums.
func (u upload) sendParts(ctx context.Context, id string, content io.Reader) ([]minio.CompletePart, error) {
	var parts []minio.CompletePart

	buffer := make([]byte, partSize)

	for {
		data, err := readPart(content, buffer)
		if err != nil {
			return nil, err
		}

		if len(data) == 0 && len(parts) > 0 {
			return parts, nil
		}

		number := len(parts) + 1
		sum := md5.Sum(data)
		options := minio.PutObjectPartOptions{Md5Base64: base64.StdEncoding.EncodeToString(sum[:])}

		part, err := u.client.PutObjectPart(ctx, u.bucket, u.key, id, number, bytes.NewReader(data), int64(len(data)), options)
		if err != nil {
			return nil, err
		}

		parts = append(parts, minio.CompletePart{PartNumber: number, ETag: part.ETag})

		if len(data) < partSize {
			return parts, nil
		}
	}
}

// readPart fills the buffer, or reads to the end. Unlike io.ReadFull, it tells that end from a broken stream.
func readPart(content io.Reader, buffer []byte) ([]byte, error) {
	for filled := 0; filled < len(buffer); {
		n, err := content.Read(buffer[filled:])
		filled += n

		if errors.Is(err, io.EOF) {
			return buffer[:filled], nil
		}

		if err != nil {
			return nil, err
		}
	}

	return buffer, nil
}
