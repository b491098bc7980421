// SPDX-License-Identifier: Apache-2.0

package secrets

import (
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// ReviewTalosconfig is like the package's function, but also renews a talosconfig that trusts the wrong set of CAs.
func (r Rotation) ReviewTalosconfig(object *corev1.Secret, cluster string, bundle *Bundle, now time.Time) Review {
	review := ReviewTalosconfig(object, cluster, bundle, now)
	if review.Renew || review.Foreign || !r.Started() {
		return review
	}

	opened, err := openTalosconfig(object.Data[TalosconfigKey], cluster)
	if err != nil {
		return review
	}

	if problem := r.TrustProblem(TalosCA, opened.authority); problem != "" {
		return Review{Renew: true, Reason: problem}
	}

	return review
}

// Trusting returns the talosconfig with the second Talos CA of a running rotation added to the CAs that it trusts.
func (r Rotation) Trusting(talosconfig []byte, cluster string) ([]byte, error) {
	if len(r.AcceptedFor(TalosCA)) == 0 {
		return talosconfig, nil
	}

	opened, err := openTalosconfig(talosconfig, cluster)
	if err != nil {
		return nil, fmt.Errorf("talosconfig of cluster %s: %w", cluster, err)
	}

	opened.context.CA = base64.StdEncoding.EncodeToString(slices.Concat(opened.authority, []byte("\n"), r.Accepted))

	return encodeTalosconfig(opened.config, cluster)
}
