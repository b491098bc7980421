// SPDX-License-Identifier: Apache-2.0

package extension

import (
	"testing"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
)

// The extension tells Cluster API what it can change in place by returning JSON patches. The Machine's patch always
// sets the desired Kubernetes version. The TalosConfig gets a patch (want) only if its installer image differs.
func TestCanUpdatePatchesOnlyTheKubernetesVersionAndInstallerImage(t *testing.T) {
	for name, test := range map[string]struct {
		desired bootstrapv1.TalosConfigSpec
		want    string
	}{
		"unchanged": {},
		"image":     {bootstrapv1.TalosConfigSpec{Install: bootstrapv1.InstallSpec{Image: "x"}}, `[{"op":"add","path":"/spec","value":{"install":{"image":"x"}}}]`},
	} {
		t.Run(name, func(t *testing.T) {
			machine, config, err := patches("/spec", "v1.36.1", &bootstrapv1.TalosConfigSpec{}, &test.desired)
			if err != nil || string(machine.Patch) != `[{"op":"add","path":"/spec/version","value":"v1.36.1"}]` || string(config.Patch) != test.want {
				t.Errorf("%s: got %s and %s, %v", name, machine.Patch, config.Patch, err)
			}
		})
	}
}
