// SPDX-License-Identifier: Apache-2.0

package inventory

import (
	"fmt"
	"maps"
	"net/netip"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/machineconfig/values"
)

// Sample stands in for a value that a controller assigns later.
type Sample struct {
	// Object and Path locate the field that gets or requests the value.
	Object manifest.Ref `json:"object"`
	Path   string       `json:"path"`

	Value string `json:"value"`
}

// maxMixedClaims is how many of a machine's address claims can differ in their IP family.
const maxMixedClaims = 4

// renderWithSamples renders with the examples that Samples and AllowMissing permit.
func (r *Renderer) renderWithSamples(subject *Subject, provenance bool) (Result, error) {
	if !r.Samples && !r.AllowMissing {
		return r.render(subject, provenance)
	}

	attempt := func(ipv6Mask int) (Result, error) {
		sampled := *subject
		samples := append(sampled.sampleEndpoint(r.AllowMissing), sampled.sampleAddresses(ipv6Mask)...)

		result, err := r.render(&sampled, provenance)
		result.Samples = samples

		return result, err
	}

	result, err := attempt(0)

	// The IP family of an IPAM claim is unknown, so try each combination: a set bit makes that claim IPv6.
	for ipv6Mask := 1; err != nil && ipv6Mask < 1<<min(len(subject.unallocatedClaims()), maxMixedClaims); ipv6Mask++ {
		if other, otherErr := attempt(ipv6Mask); otherErr == nil {
			return other, nil
		}
	}

	return result, err
}

// sampleEndpoint replaces the subject's Cluster with a copy that has a sample endpoint, and returns that sample, if an
// infrastructure provider has yet to set one. With allowMissing, it does so even if the Cluster names no provider.
func (s *Subject) sampleEndpoint(allowMissing bool) []Sample {
	endpoint := s.Cluster.Spec.ControlPlaneEndpoint

	awaited := endpoint.Host == "" && (s.Cluster.Spec.InfrastructureRef.IsDefined() || (allowMissing && endpoint.Port == 0))
	if !awaited {
		return nil
	}

	sample := clusterv1.APIEndpoint{Host: "endpoint.invalid", Port: 6443}

	s.Cluster = s.Cluster.DeepCopy()
	s.Cluster.Spec.ControlPlaneEndpoint = sample

	return []Sample{{manifest.RefTo(machineconfig.KindCluster, s.Cluster), "spec.controlPlaneEndpoint", sample.String()}}
}

func (s *Subject) unallocatedClaims() []bootstrapv1.AddressClaim {
	if values.OfConfig(s.TalosConfig) != nil {
		return nil
	}

	return s.TalosConfig.Spec.AddressClaims
}

// sampleAddresses replaces the subject's TalosConfig with a copy that has a sample for each unallocated address claim.
// The samples are from the ranges reserved for benchmarks. A set bit in ipv6Mask makes that claim IPv6.
func (s *Subject) sampleAddresses(ipv6Mask int) []Sample {
	var samples []Sample

	allocated := values.Set{}

	for i, claim := range s.unallocatedClaims() {
		form := "198.18.%d.1"
		prefix := int32(24)
		if ipv6Mask>>(i%maxMixedClaims)&1 == 1 {
			form = "2001:2:0:%x::1"
			prefix = 64
		}

		gateway := netip.MustParseAddr(fmt.Sprintf(form, i))
		address := gateway.Next().String()
		maps.Copy(allocated, values.OfAddress(claim.Name, address, prefix, gateway.String()))

		ref, path := s.Object(machineconfig.Source{Kind: machineconfig.KindTalosConfig, Name: s.TalosConfig.Name, Path: fmt.Sprintf("spec.addressClaims[%d]", i)})
		samples = append(samples, Sample{ref, path, address})
	}

	if len(samples) > 0 {
		s.TalosConfig = s.TalosConfig.DeepCopy()
		metav1.SetMetaDataAnnotation(&s.TalosConfig.ObjectMeta, bootstrapv1.AddressesAnnotation, allocated.Encode())
	}

	return samples
}
