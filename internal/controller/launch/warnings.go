// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"net/http"
	"slices"
	"strings"

	utilnet "k8s.io/apimachinery/pkg/util/net"
)

// withoutSecretWarnings strips warnings from the responses to Secret requests. The manager logs warnings, and an
// admission policy's warning may quote the Secret.
func withoutSecretWarnings(next http.RoundTripper) http.RoundTripper {
	return secretWarnings{next}
}

type secretWarnings struct{ next http.RoundTripper }

var _ utilnet.RoundTripperWrapper = secretWarnings{}

func (t secretWarnings) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	if err == nil && isForSecrets(request.URL.Path) {
		response.Header.Del("Warning")
	}

	return response, err
}

// WrappedRoundTripper exposes the underlying transport for request cancellation.
func (t secretWarnings) WrappedRoundTripper() http.RoundTripper { return t.next }

// isForSecrets reports whether path is at or below /api/v1/secrets or /api/v1/namespaces/NAMESPACE/secrets.
func isForSecrets(path string) bool {
	parts := strings.Split(strings.Trim(path, "/"), "/")
	core := slices.Index(parts, "api")

	if core < 0 || len(parts) < core+3 {
		return false
	}

	parts = parts[core+2:] // after api/v1

	return parts[0] == "secrets" || (len(parts) > 2 && parts[0] == "namespaces" && parts[2] == "secrets")
}
