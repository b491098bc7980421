// SPDX-License-Identifier: Apache-2.0

package machineconfig_test

import (
	"testing"

	"github.com/maesh-dev/ichor/internal/core/machineconfig"
	"github.com/maesh-dev/ichor/internal/core/version"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// BootNeeds lists the images and the time server without which a node cannot finish booting. Images that the config
// does not name, such as etcd and pause, are those of the Talos version. Each case's key is added to the config's
// machine section.
func TestBootNeedsFollowTheTalosVersionAndTheConfig(t *testing.T) {
	const (
		cluster = "cluster: {etcd: {}, apiServer: {image: api}, controllerManager: {image: controllers}, scheduler: {image: scheduler}}"
		pause   = "registry.k8s.io/pause:3.10.1"
	)

	kubelet := []string{"kubelet"}

	for machine, want := range map[string]machineconfig.BootNeeds{
		"type: controlplane": {
			SystemImages: []string{"kubelet", "registry.k8s.io/etcd:v3.6.12"}, PodImages: []string{pause, "api", "controllers", "scheduler"},
			TimeServer: true, DefaultTimeServer: true,
		},
		"type: worker, time: {servers: [ntp]}":  {SystemImages: kubelet, PodImages: []string{pause}, TimeServer: true},
		"type: worker, time: {bootTimeout: 2m}": {SystemImages: kubelet, PodImages: []string{pause}},
		`type: worker, time: {disabled: true}, files: [{path: /etc/cri/conf.d/20-customization.part, content: 'sandbox = "own"'}]`: {
			SystemImages: kubelet, PodImages: []string{"own"},
		},
	} {
		t.Run(machine, func(t *testing.T) {
			got, err := machineconfig.BootNeedsOf([]byte("version: v1alpha1\nmachine: {kubelet: {image: kubelet}, "+machine+"}\n"+cluster), version.ImagesOf("v1.13.9"))
			if err != nil {
				t.Fatal(err)
			}

			check.EqualIn(t, machine, want, got)
		})
	}
}
