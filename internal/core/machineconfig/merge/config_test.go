// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"sync"
	"testing"
	"time"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/configloader"
	"github.com/siderolabs/talos/pkg/machinery/config/encoder"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/meta"
	"github.com/siderolabs/talos/pkg/machinery/config/types/network"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// The encoded bytes equal those from Talos machinery, for a generated config with and without patches.
func TestEncodedConfigEqualsTalosEncoding(t *testing.T) {
	for name, machineType := range map[string]machine.Type{"worker": machine.TypeWorker, "control plane": machine.TypeControlPlane} {
		t.Run(name, func(t *testing.T) {
			base := generated(t, machineType)
			c := New(base)

			for range 2 {
				p, err := c.Provider()
				check.NoError(t, err)

				want, err := p.EncodeBytes(encoder.WithComments(encoder.CommentsDisabled))
				check.NoError(t, err)

				check.Equal(t, string(want), encodeAll(t, c))

				for _, text := range typicalPatches {
					mustApply(t, c, mustLoad(t, text), nil)
				}
			}

			_, err := configloader.NewFromBytes([]byte(encodeAll(t, c)))
			check.NoError(t, err)
		})
	}
}

// Eight goroutines merge the same patches into the same base. All must get the same result, and the base must stay
// unchanged. check.Error with "" expects no error.
func TestConcurrentRendersDoNotModifyBaseOrPatches(t *testing.T) {
	base := generated(t, machine.TypeControlPlane)
	before := encodeAll(t, New(base))

	patches := make([]*Patch, 0, len(typicalPatches)+1)
	for _, text := range append(typicalPatches, "machine: {nodeAnnotations: {a: b}}\ncluster: {controlPlane: {endpoint: 'https://other'}}") {
		patches = append(patches, mustLoad(t, text))
	}

	results := make([]string, 8)

	var group sync.WaitGroup

	for i := range results {
		group.Go(func() {
			c := New(base)

			for _, p := range patches {
				check.Error(t, c.Apply(p, func(Change) {}), "")
			}

			b, err := c.Encode()
			check.Error(t, err, "")

			results[i] = string(b)
		})
	}

	group.Wait()

	for _, result := range results {
		check.Equal(t, results[0], result)
	}

	check.Equal(t, before, encodeAll(t, New(base)))
}

// Talos machinery's checks across documents also run on a merged config. Here two documents of different kinds
// configure the same link.
func TestMergedConfigWithConflictingDocumentsIsRejected(t *testing.T) {
	c := configFrom(t, doc("LinkConfig", "eth0", "mtu: 1"))
	mustApply(t, c, mustLoad(t, doc("DummyLinkConfig", "eth0", "mtu: 1")), nil)

	_, err := c.Provider()
	check.ErrorContains(t, err, "eth0")
}

// Talos machinery panics when it copies a config with an unquoted date. The merge must return an error instead.
func TestBaseConfigThatCannotBeCopiedIsAnError(t *testing.T) {
	base, err := configloader.NewFromBytes([]byte(doc("KubeletConfig", "", "config: {date: 2026-01-02}")))
	check.NoError(t, err)

	c := New(base)

	_, err = c.Encode()
	check.Error(t, err, "(KubeletConfig): the document has a value that cannot be copied, such as an unquoted date; quote it")

	if err := c.Apply(mustLoad(t, doc("KubePrismConfig", "", "port: 1")), nil); err == nil {
		t.Error("want an error of Apply")
	}
}

// Build makes a patch from Go values instead of YAML. It merges only the fields that are set, so the base keeps its
// others. A nil document is an error.
func TestPatchCanBeBuiltFromGoDocuments(t *testing.T) {
	kubelet := k8s.NewKubeletConfigV1Alpha1()
	kubelet.KubeletImage = "example.com/kubelet:v2"
	kubelet.KubeletConfig = meta.Unstructured{Object: map[string]any{"maxPods": 200}}

	probe := network.NewTCPProbeConfigV1Alpha1("up")
	probe.ProbeInterval = time.Second

	patch := mustBuild(t, kubelet, probe)

	// Modifying the source document must not affect the built patch.
	kubelet.KubeletConfig.Object["maxPods"] = 1

	c := configFrom(t, docs(doc("KubeletConfig", "", "image: old\nextraArgs: {a: b}\nconfig: {x: y}"), doc("TCPProbeConfig", "up", "timeout: 3s\nendpoint: a:1")))
	mustApply(t, c, patch, nil)

	want := docs(doc("KubeletConfig", "", "image: example.com/kubelet:v2\nextraArgs: {a: b}\nconfig: {x: y, maxPods: 200}"),
		doc("TCPProbeConfig", "up", "interval: 1s\ntimeout: 3s\nendpoint: a:1"))
	expectConfig(t, want, c)

	if _, err := Build(nil); err == nil {
		t.Error("want an error for no document")
	}
}

// A document's ID is its kind, followed by its name if it has one. The legacy document has the ID Config.
func TestConfigDocumentsAreListedByKindAndName(t *testing.T) {
	documents := map[string]string{
		"Config":          "machine: {}",
		"KubePrismConfig": doc("KubePrismConfig", "", ""),
		"LinkConfig/eth0": doc("LinkConfig", "eth0", ""),
	}

	for want, text := range documents {
		t.Run(want, func(t *testing.T) {
			check.Equal(t, want, IDOf(mustLoad(t, text).documents[0].doc).String())
		})
	}

	var _ []config.Document = configFrom(t, documents["Config"]).Documents()
}
