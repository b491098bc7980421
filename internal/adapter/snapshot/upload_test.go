// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	. "github.com/onsi/gomega"
)

// strictService is an S3 service in memory, so that a test can give it any name. It accepts only what every service
// does: parts of a known length with an MD5 sum, and without a streaming signature or a newer checksum.
type strictService struct {
	parts              []int
	completed, aborted bool

	// afterPage runs when the first page of a listing has been served.
	afterPage func()
}

func (s *strictService) RoundTrip(r *http.Request) (*http.Response, error) {
	response := &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Etag": {`"1"`}}, Request: r}
	body := ""

	switch query := r.URL.Query(); {
	case query.Has("uploads"):
		body = "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>"
	case r.Method == http.MethodPut && query.Has("partNumber") && isPortable(r):
		s.parts = append(s.parts, int(r.ContentLength))
	case r.Method == http.MethodPost:
		s.completed = true
		body = "<CompleteMultipartUploadResult><Bucket>backups</Bucket></CompleteMultipartUploadResult>"
	case r.Method == http.MethodDelete:
		s.aborted = true
		response.StatusCode = http.StatusNoContent
	case query.Has("continuation-token"):
		body = "<ListBucketResult><Contents><Key>team/c/second</Key></Contents></ListBucketResult>"
	case r.Method == http.MethodGet:
		body = "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>2</NextContinuationToken>" +
			"<Contents><Key>team/c/first</Key></Contents></ListBucketResult>"

		s.afterPage()
	default:
		response.StatusCode = http.StatusBadRequest
	}

	response.Body = io.NopCloser(strings.NewReader(body))

	return response, nil
}

func isPortable(part *http.Request) bool {
	for name, values := range part.Header {
		if strings.HasPrefix(name, "X-Amz-Checksum") || strings.HasPrefix(values[0], "STREAMING-") {
			return false
		}
	}

	data, err := io.ReadAll(part.Body)
	sum := md5.Sum(data)

	return err == nil && part.ContentLength == int64(len(data)) && part.Header.Get("Content-Md5") == base64.StdEncoding.EncodeToString(sum[:])
}

func (s *strictService) bucket(t *testing.T, host string) Bucket {
	t.Helper()

	client, err := minio.New(host, &minio.Options{Creds: credentials.NewStaticV4("id", "key", ""), Secure: true, Region: defaultRegion, Transport: s})
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	return Bucket{name: "backups", prefix: "team/c/", client: client}
}

func TestUploadHasEqualVerifiedPartsWithEveryEndpointName(t *testing.T) {
	for name, test := range map[string]struct {
		host  string
		size  int
		parts []int
	}{
		"Google, one part":  {host: "storage.googleapis.com", size: 7, parts: []int{7}},
		"Google, two parts": {host: "storage.googleapis.com", size: partSize + 7, parts: []int{partSize, 7}},
		"Amazon":            {host: "s3.amazonaws.com", size: 7, parts: []int{7}},
		"no empty part":     {host: "s3.example.com", size: 2 * partSize, parts: []int{partSize, partSize}},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			service := &strictService{}
			content := iotest.HalfReader(bytes.NewReader(make([]byte, test.size)))

			g.Expect(service.bucket(t, test.host).Put(t.Context(), "snapshot", content)).To(Succeed())
			g.Expect(service.parts).To(Equal(test.parts))
			g.Expect(service.completed).To(BeTrue())
		})
	}
}

func TestUploadOfABrokenStreamIsAborted(t *testing.T) {
	g := NewWithT(t)
	service := &strictService{}
	content := io.MultiReader(bytes.NewReader(make([]byte, partSize+7)), iotest.ErrReader(io.ErrUnexpectedEOF))

	g.Expect(service.bucket(t, "storage.googleapis.com").Put(t.Context(), "snapshot", content)).To(MatchError(io.ErrUnexpectedEOF))
	g.Expect(service.completed).To(BeFalse())
	g.Expect(service.aborted).To(BeTrue())
}

func TestListingThatIsCutShortFails(t *testing.T) {
	g := NewWithT(t)
	service := &strictService{afterPage: func() {}}
	bucket := service.bucket(t, "s3.example.com")
	g.Expect(bucket.List(t.Context())).To(HaveLen(2))

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	service.afterPage = cancel

	objects, err := bucket.List(ctx)
	g.Expect(err).To(MatchError(context.Canceled))
	g.Expect(objects).To(BeEmpty())
}
