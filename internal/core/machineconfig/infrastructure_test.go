// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"strings"
	"testing"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// The render warns if the Cluster sets an API server port that is not applied, or if the config exceeds the provider's
// user data limit. names is the number of registries that pad the config. An empty want expects no warning.
func TestIgnoredAPIServerPortAndOversizedUserDataCauseWarnings(t *testing.T) {
	for name, test := range map[string]struct {
		port  int32
		kind  string
		names int
		want  string
	}{
		"default port":       {port: 6443},
		"other port":         {port: 443, want: "apiServerPort: 443 is not applied"},
		"small on AWS":       {kind: "AWSCluster"},
		"large on AWS":       {kind: "AWSCluster", names: 60, want: "AWS limits user data to 16384"},
		"small on Hetzner":   {kind: "HetznerCluster", names: 60},
		"large on Hetzner":   {kind: "HetznerCluster", names: 120, want: "Hetzner Cloud limits user data to 32768"},
		"small on OpenStack": {kind: "OpenStackCluster", names: 120},
		"large on OpenStack": {kind: "OpenStackCluster", names: 180, want: "OpenStack limits user data to 49149"},
		"large elsewhere":    {kind: "Metal3Cluster", names: 180},
	} {
		t.Run(name, func(t *testing.T) {
			in := input(t, "v1.14", test.port != 0)
			in.Cluster.Spec.ClusterNetwork.APIServerPort = test.port
			in.Cluster.Spec.InfrastructureRef.Kind = test.kind
			in.ClusterConfig = &bootstrapv1.TalosClusterConfig{}

			for i := range test.names {
				in.ClusterConfig.Spec.Registries = append(in.ClusterConfig.Spec.Registries, bootstrapv1.Registry{
					Host:      fmt.Sprintf("r%d.example.com", i),
					Endpoints: []bootstrapv1.RegistryEndpoint{{URL: "https://r0.example.com/" + strings.Repeat("a", 200)}},
				})
			}

			rendered := mustRender(t, in)

			if got := strings.Join(rendered.Warnings, "\n"); !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
				t.Errorf("warnings = %q, want %q", got, test.want)
			}
		})
	}
}
