// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"strings"
)

// distinctHosts describes a cluster in which each TalosHost has its own hostname and address, and so its own config.
type distinctHosts struct {
	hosts int

	// patches is the number of further patches. Each applies to all hosts.
	patches int
}

const distinctControlPlanes = 3

// manifests returns the objects of the cluster.
func (d distinctHosts) manifests() string {
	var out strings.Builder

	fmt.Fprintf(&out, distinctCluster, distinctControlPlanes, d.hosts-distinctControlPlanes)

	for i := range d.hosts {
		role := "worker"
		if i < distinctControlPlanes {
			role = "control-plane"
		}

		fmt.Fprintf(&out, distinctHost, i, role, i/250, i%250+1)
	}

	for i := range d.patches {
		out.WriteString(clusterPatch(fmt.Sprintf("p%03d", i), fmt.Sprintf(sharedDocuments[i%len(sharedDocuments)], i, i/250, i%250+1)))
	}

	return out.String()
}

func clusterPatch(name, document string) string {
	return fmt.Sprintf(`---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: %s}
spec: {layer: Cluster, clusterName: c, documents: [%s]}
`, name, document)
}

// sharedDocuments are formats for a patch's number and two octets. Three extend a document, and two add one.
var sharedDocuments = []string{
	`{kind: SysctlConfig, sysctlConfig: {params: {net.ipv4.conf.vlan%[1]d.rp_filter: "2"}}}`,
	`{kind: KubeNodeConfig, kubeNodeConfig: {labels: {example.com/feature-%[1]d: "true"}}}`,
	`{kind: KubeNodeConfig, kubeNodeConfig: {annotations: {example.com/note-%[1]d: text}}}`,
	`{kind: StaticHostConfig, staticHostConfig: {name: 198.19.%[2]d.%[3]d, hostnames: [service-%[1]d.example.com]}}`,
	`{kind: RegistryMirrorConfig, registryMirrorConfig: {name: r%d.example.com, endpoints: [{url: "https://198.19.%d.%d"}]}}`,
}

const distinctHost = `---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHost
metadata: {name: h-%05d, labels: {role: %s}}
spec: {address: 198.18.%d.%d}
`

const distinctCluster = `apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name: c}
spec:
  controlPlaneEndpoint: {host: 198.18.255.250, port: 6443}
  controlPlaneRef: {apiGroup: controlplane.ichor.maesh.dev, kind: TalosControlPlane, name: c}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosClusterConfig
metadata: {name: c}
spec:
  clusterName: c
  talos: {version: v1.14.7, installer: {platform: metal}}
---
apiVersion: controlplane.ichor.maesh.dev/v1alpha1
kind: TalosControlPlane
metadata: {name: c}
spec:
  replicas: %d
  version: v1.36.1
  talosConfigSpec: {install: {disk: /dev/sda}}
  machineTemplate:
    spec:
      infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: TalosHostMachineTemplate, name: control-plane}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHostMachineTemplate
metadata: {name: control-plane}
spec: {template: {spec: {hostSelector: {matchLabels: {role: control-plane}}}}}
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachineDeployment
metadata: {name: workers}
spec:
  clusterName: c
  replicas: %d
  template:
    spec:
      clusterName: c
      version: v1.36.1
      bootstrap: {configRef: {apiGroup: bootstrap.ichor.maesh.dev, kind: TalosConfigTemplate, name: workers}}
      infrastructureRef: {apiGroup: infrastructure.ichor.maesh.dev, kind: TalosHostMachineTemplate, name: workers}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigTemplate
metadata: {name: workers}
spec: {template: {spec: {install: {disk: /dev/sda}}}}
---
apiVersion: infrastructure.ichor.maesh.dev/v1alpha1
kind: TalosHostMachineTemplate
metadata: {name: workers}
spec: {template: {spec: {hostSelector: {matchLabels: {role: worker}}}}}
---
apiVersion: bootstrap.ichor.maesh.dev/v1alpha1
kind: TalosConfigPatch
metadata: {name: hosts}
spec:
  layer: Cluster
  clusterName: c
  values: Enabled
  documents:
  - kind: HostnameConfig
    hostnameConfig: {hostname: $(host.name)}
  - kind: LinkConfig
    linkConfig:
      name: eth0
      addresses: [{address: $(host.address)/16}]
      routes: [{gateway: 198.18.255.254}]
`
