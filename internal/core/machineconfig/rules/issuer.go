// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"slices"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// tokenSettings determine which service account tokens an API server accepts. It signs new tokens as the first issuer,
// for all audiences.
type tokenSettings struct {
	issuers, audiences     []string
	issuersAt, audiencesAt address
}

// tokenSettingsOf returns the token issuers and audiences. Both default to the endpoint's URL, unless extraArgs differ.
func tokenSettingsOf(documents []config.Document) tokenSettings {
	endpoint := []string{endpointURL(documents)}
	at := address{legacyID, "/cluster/controlPlane/endpoint"}
	settings := tokenSettings{endpoint, endpoint, at, at}

	if accounts, ok := merge.Find[*k8s.KubeServiceAccountConfigV1Alpha1](documents); ok && accounts.ServiceIssuer.IssuerURL.URL != nil {
		id := merge.IDOf(accounts)
		settings = tokenSettings{[]string{accounts.IssuerURL()}, accounts.APIAudiences(), address{id, "/issuer/issuerURL"}, address{id, "/accepted/audiences"}}

		for _, issuer := range accounts.ServiceAccepted.Issuers {
			if issuer.URL != nil {
				settings.issuers = append(settings.issuers, issuer.String())
			}
		}
	}

	if at, values := flagOf(documents, apiServerComponent, "service-account-issuer"); len(values) > 0 {
		settings.issuers = values
		settings.issuersAt = at
	}

	if at, values := flagOf(documents, apiServerComponent, "api-audiences"); len(values) > 0 {
		settings.audiences = strings.Split(strings.Join(values, ","), ",")
		settings.audiencesAt = at
	}

	return settings
}

func endpointURL(documents []config.Document) string {
	if document, ok := merge.Find[*k8s.KubeClusterConfigV1Alpha1](documents); ok && document.ClusterEndpoint() != nil {
		return document.ClusterEndpoint().String()
	}

	if _, cluster := merge.Legacy(documents); cluster.ControlPlane != nil && cluster.ControlPlane.Endpoint != nil && cluster.ControlPlane.Endpoint.URL != nil {
		return cluster.ControlPlane.Endpoint.String()
	}

	return ""
}

// droppedIssuer finds settings with which the API server would reject the tokens of running pods. It compares with the
// running config first, and then with Talos' defaults.
func (m *Machine) droppedIssuer(documents []config.Document) []Finding {
	if !m.ControlPlane {
		return nil
	}

	desired, defaults := tokenSettingsOf(documents), tokenSettingsOf(m.Base)

	if m.Running != nil {
		running := tokenSettingsOf(m.Running)

		// Going back to the defaults only warns. It either undoes a harmful patch, or results from a changed endpoint, whose
		// move accepts both issuers.
		restoresDefaults := len(desired.rejects(defaults, false)) == 0 && len(defaults.rejects(desired, false)) == 0

		if findings := desired.rejects(running, !restoresDefaults); len(findings) > 0 {
			return findings
		}
	}

	return desired.rejects(defaults, m.reviewedOffline())
}

// rejects returns a finding if s would reject the tokens issued under the earlier settings. enforced makes it an error.
func (s tokenSettings) rejects(earlier tokenSettings, enforced bool) []Finding {
	const effect = "the API server rejects the service account tokens that were issued before this setting, because it drops their "

	var found Finding

	switch {
	case !slices.Contains(s.issuers, earlier.issuers[0]):
		found = s.issuersAt.findingf(effect + "issuer")
		found.Advice = "on a running cluster, also list the previous issuer, which by default is the endpoint's URL"
	case !slices.ContainsFunc(earlier.audiences, func(audience string) bool { return slices.Contains(s.audiences, audience) }):
		found = s.audiencesAt.findingf(effect + "audience")
		found.Advice = "on a running cluster, also list the previous audience, which by default is the endpoint's URL"
	default:
		return nil
	}

	return []Finding{found.enforcedIf(enforced)}
}
