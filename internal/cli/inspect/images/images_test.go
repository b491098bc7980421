// SPDX-License-Identifier: Apache-2.0

package images

import (
	"testing"

	. "github.com/onsi/gomega"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/version"
)

const controlPlane = `
version: v1alpha1
machine:
  type: controlplane
  pods: [{metadata: {name: static}, spec: {containers: [{image: "example.com/static:v1"}]}}]
cluster:
  etcd: {}
  proxy: {disabled: true}
  network: {cni: {name: flannel}}
  extraManifests: ["https://example.com/addon.yaml"]
  inlineManifests:
  - name: app
    contents: '{apiVersion: batch/v1, kind: Job, spec: {image: other, template: {spec: {initContainers: [{image: "example.com/init:v1"}]}}}}'
`

// The config controlPlane has a static pod and an inline Job, disables kube-proxy, and downloads manifests from URLs.
// The list must have their containers' images, the defaults of the boot version, and the target version's installer.
// Talos v1.13.99 is unknown, so its four default images are listed as Unknown.
func TestImagesOfAMachineConfigAreCollected(t *testing.T) {
	g := NewWithT(t)
	list := NewList(version.ImagesOf)
	cluster := &bootstrapv1.TalosClusterConfig{}
	cluster.Spec.Talos.Version = "v1.13.99"
	cluster.Spec.Talos.BootVersion = "v1.12.5"
	cluster.Spec.Talos.Installer.Platform = "metal"

	g.Expect(list.Add([]byte(controlPlane), cluster, nil)).To(Succeed())
	g.Expect(list.Images.UnsortedList()).To(ContainElements(
		"registry.k8s.io/etcd:v3.6.8", "registry.k8s.io/coredns/coredns:v1.13.2", "ghcr.io/siderolabs/flannel:v0.27.4",
		"example.com/static:v1", "example.com/init:v1", MatchRegexp(`metal-installer/.*:v1.13.99`),
	))
	g.Expect(list.Images).NotTo(HaveKey(Or(ContainSubstring("kube-proxy"), Equal("other"), BeEmpty())))
	g.Expect(list.Warnings.UnsortedList()).To(ConsistOf(ContainSubstring("downloads from URLs")))
	g.Expect(list.Unknown.UnsortedList()).To(And(HaveLen(4), HaveEach(HaveField("Talos", "v1.13.99"))))
}
