// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"encoding/base64"
	"regexp"
	"strings"

	"github.com/siderolabs/gen/xslices"
)

const (
	throwawayCertificate = "(certificate of a throwaway bundle)"
	throwawayID          = "(id of a throwaway bundle)"
)

// Steady replaces the random, non-secret values of a throwaway bundle with fixed placeholders, so that output is
// reproducible. Without a throwaway bundle, it returns text unchanged.
func (r *Result) Steady(text string) string {
	if !r.ThrowawayBundle || r.bundle == nil {
		return text
	}

	certs := r.bundle.Certs

	for _, certificate := range [][]byte{certs.OS.Crt, certs.K8s.Crt, certs.K8sAggregator.Crt, certs.Etcd.Crt} {
		text = strings.ReplaceAll(text, base64.StdEncoding.EncodeToString(certificate), throwawayCertificate)

		// In YAML, every line after the first is indented.
		lines := xslices.Map(strings.Split(strings.TrimSpace(string(certificate)), "\n"), regexp.QuoteMeta)
		text = regexp.MustCompile(strings.Join(lines, `\n *`)).ReplaceAllLiteralString(text, throwawayCertificate)
	}

	return strings.ReplaceAll(text, r.bundle.Cluster.ID, throwawayID)
}
