// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/snapshot"
)

// Without a configured region, the client queries the bucket's location. It falls back to us-east-1 if the server
// denies the query (mayQuery is false) or does not support it. Listing succeeds only with the right region.
func TestS3RegionIsDetectedOrConfigured(t *testing.T) {
	for name, test := range map[string]struct {
		// configured is the region in the spec, and actual the only one that the server accepts.
		configured, actual    string
		mayQuery, unsupported bool
	}{
		"detected":                       {actual: "eu-central-1", mayQuery: true},
		"configured":                     {configured: "eu-central-1", actual: "eu-central-1"},
		"no permission for the location": {actual: "us-east-1"},
		"no support for the location":    {actual: "us-east-1", unsupported: true},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch location := r.URL.Query().Has("location"); {
				case location && test.mayQuery:
					_, _ = io.WriteString(w, "<LocationConstraint>"+test.actual+"</LocationConstraint>")
				case location && test.unsupported:
					http.Error(w, "<Error><Code>MethodNotAllowed</Code></Error>", http.StatusMethodNotAllowed)
				case location:
					http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
				case !strings.Contains(r.Header.Get("Authorization"), "/"+test.actual+"/s3/"):
					http.Error(w, "<Error><Code>AuthorizationHeaderMalformed</Code></Error>", http.StatusBadRequest)
				default:
					_, _ = io.WriteString(w, "<ListBucketResult><Contents><Key>team/c/stored</Key></Contents></ListBucketResult>")
				}
			}))
			t.Cleanup(server.Close)

			bucket, err := snapshot.NewBucket(controlplanev1.S3Target{Endpoint: server.URL, Bucket: "backups", Region: test.configured},
				&corev1.Secret{Data: map[string][]byte{"accessKeyID": []byte("id"), "secretAccessKey": []byte("key")}}, cluster)

			g := NewWithT(t)
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(bucket.List(t.Context())).To(ConsistOf(HaveField("Name", "stored")))
		})
	}
}
