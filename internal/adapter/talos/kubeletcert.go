// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"
	"time"

	machineapi "github.com/siderolabs/talos/pkg/machinery/api/machine"
	"github.com/siderolabs/talos/pkg/machinery/constants"
)

const (
	// kubeletCertificateLifetime counts from when the kubelet writes its self-signed certificate, which it backdates by an
	// hour. Talos has it write a new one at every boot. Source: client-go, util/cert; Talos, KubeletServiceController.
	kubeletCertificateLifetime = 365*24*time.Hour - time.Hour

	// expiryNotice is how long before its expiry the certificate is reported.
	expiryNotice = 30 * 24 * time.Hour
)

// kubeletCertificateExpires returns the zero time unless the certificate is within expiryNotice of its expiry, or past
// it. A kubelet that rotates its certificate has no such file.
func (s *session) kubeletCertificateExpires(ctx context.Context) (expires time.Time) {
	endsSoon := func(written time.Time) bool {
		return time.Until(written.Add(kubeletCertificateLifetime)) < expiryNotice
	}

	if s.facts.booted.IsZero() || !endsSoon(s.facts.booted) {
		return expires
	}

	// An error leaves the expiry unknown.
	_ = s.list(ctx, &machineapi.ListRequest{Root: constants.KubeletPKIDir}, func(file *machineapi.FileInfo) {
		if written := time.Unix(file.GetModified(), 0); file.GetRelativeName() == "kubelet.crt" && endsSoon(written) {
			expires = written.Add(kubeletCertificateLifetime)
		}
	})

	return expires
}
