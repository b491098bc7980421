// SPDX-License-Identifier: Apache-2.0

package bubble

import (
	"bytes"
	"strconv"
)

// minorsBehind is how many minor versions each component may be behind an API server.
var minorsBehind = map[string]int{"kube-apiserver": 1, "kube-controller-manager": 1, "kube-scheduler": 1, "kube-proxy": 3, "kubelet": 3}

// minorIn returns the minor version of a component's image in a config, or zero.
func minorIn(config []byte, component string) int {
	_, tag, _ := bytes.Cut(config, []byte("/"+component+":v1."))
	digits, _, _ := bytes.Cut(tag, []byte("."))
	minor, _ := strconv.Atoi(string(digits))

	return minor
}

// checkSkew verifies Kubernetes' version skew policy against every API server, because KubePrism leads to any. A new
// Machine starts all its components at once, so this holds only for upgrades in place.
func (a *audit) checkSkew() {
	if a.replacesMachines {
		return
	}

	configs := map[string][]byte{}
	for _, node := range a.World.Nodes() {
		configs[node.Name()] = node.ActiveConfig()
	}

	for serverNode, serverConfig := range configs {
		server := minorIn(serverConfig, "kube-apiserver")
		if server == 0 {
			continue
		}

		for node, config := range configs {
			for component, behind := range minorsBehind {
				minor := minorIn(config, component)
				ahead := minor > server && component != "kube-apiserver"

				a.Never(minor != 0 && (ahead || minor < server-behind), "%s 1.%d on %s can reach API server 1.%d on %s", component, minor, node, server, serverNode)
			}
		}
	}
}
