// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"k8s.io/utils/ptr"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// kubePrismPort returns the port that KubePrism listens on, or 0 if it is off.
func kubePrismPort(documents []config.Document) int {
	if prism, ok := merge.Find[*k8s.KubePrismConfigV1Alpha1](documents); ok {
		return prism.Port()
	}

	machine, _ := merge.Legacy(documents)
	if features := machine.MachineFeatures; features != nil && features.KubePrismSupport != nil && features.KubePrismSupport.Enabled() {
		return features.KubePrismSupport.Port()
	}

	return 0
}

// lostKubePrism returns a finding if KubePrism moves or is turned off. Talos writes its port into the manifests of
// kube-proxy and Flannel when it creates them, and a config change does not update them.
func (m *Machine) lostKubePrism(documents []config.Document) []Finding {
	desired, running := kubePrismPort(documents), kubePrismPort(m.Running)

	// The base config of a contract before v1.6 has no KubePrism.
	unpatched := int(ptr.Deref(m.KubePrismPort, int32(kubePrismPort(m.Base))))

	previous := unpatched
	enforced := m.reviewedOffline()

	if running != 0 && running != desired {
		// Undoing a harmful patch only warns. To leave the default port, users must edit the TalosClusterConfig.
		restores := desired == unpatched && running != constants.DefaultKubePrismPort
		previous = running
		enforced = !restores
	}

	if previous == 0 || previous == desired {
		return nil
	}

	found := Finding{
		Err:    fmt.Errorf("KubePrism no longer listens on port %d", previous),
		Advice: "first point anything that uses it, such as Cilium's k8sServicePort, at another address",
	}

	if users := kubePrismUsers(m.manifestConfig(documents), previous); len(users) > 0 {
		found.Enforced = enforced
		found.Advice = fmt.Sprintf("on a running cluster, that cuts %s off from the API server: keep the port, "+
			"or set spec.network.kubePrismPort of the TalosClusterConfig before the cluster is created", prose.Names(users))
	}

	return []Finding{found}
}

// kubePrismUsers names the workloads in a control-plane config that connect to the port.
func kubePrismUsers(documents []config.Document, port int) []string {
	if documents == nil {
		return nil
	}

	var users []string

	_, cluster := merge.Legacy(documents)

	proxy := cluster.Proxy().Enabled()
	if document, ok := merge.Find[*k8s.KubeProxyConfigV1Alpha1](documents); ok {
		proxy = document.Enabled()
	}

	if proxy {
		users = append(users, "kube-proxy")
	}

	if flannelIn(documents) != nil {
		users = append(users, "Flannel")
	}

	add := func(name, contents string) {
		if strings.Contains(contents, `"`+strconv.Itoa(port)+`"`) || strings.Contains(contents, ":"+strconv.Itoa(port)) {
			users = append(users, "inline manifest "+name)
		}
	}

	for _, manifest := range cluster.ClusterInlineManifests {
		add(manifest.InlineManifestName, manifest.InlineManifestContents)
	}

	for _, manifest := range merge.FindAll[config.K8sInlineManifestConfig](documents) {
		add(manifest.Name(), manifest.Contents())
	}

	return users
}
