// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// Rendering without resolving Secrets first is a caller error, and must not yield a config that lacks their values.
func TestUnresolvedSecretsFailTheRender(t *testing.T) {
	t.Parallel()

	in := input(t, "v1.14", asWorker)
	clusterConfig(&in).Spec.AcceptedCAsSecretRef = ref("roots")
	in.Credentials = machineconfig.Credentials{}

	_, err := machineconfig.Render(in)
	check.ErrorContains(t, err, "have not been resolved")
}

// The renders share the bundle, patches and objects, so that the race detector can find writes to them.
func TestConcurrentRendersDoNotRace(t *testing.T) {
	t.Parallel()

	in := input(t, "v1.14", asWorker)
	layered(t, &in)

	want := mustRender(t, in)

	var group sync.WaitGroup

	for i := range 8 {
		group.Go(func() {
			own := in
			own.Machine.Name = fmt.Sprintf("w%d", i)
			own.Provenance = i%2 == 0

			if i >= 4 {
				own.Previous = want
			}

			got, err := machineconfig.Render(own)
			if err != nil {
				t.Error(err)
			} else if got.Hash != want.Hash {
				t.Errorf("machine %d has another config", i)
			}
		})
	}

	group.Wait()
}

func TestReferenceToAPatchForAnotherClusterWarns(t *testing.T) {
	t.Parallel()

	const patchOfOther = "metadata: {name: p}\nspec: {layer: Pool, clusterName: c2, documents: [{kind: SysctlConfig, sysctlConfig: {params: {a.b: c}}}]}"

	in := input(t, "v1.14", asWorker)
	in.Patches = []*machineconfig.Patch{patch(t, patchOfOther)}
	in.TalosConfig.Spec.PatchRefs = []bootstrapv1.PatchReference{{Name: "p"}}

	config := mustRender(t, in)

	if len(config.Warnings) != 1 || !strings.Contains(config.Warnings[0], `spec.patchRefs[0]: TalosConfigPatch "p" targets other clusters`) {
		t.Errorf("warnings %q, want one of the reference", config.Warnings)
	}
}
