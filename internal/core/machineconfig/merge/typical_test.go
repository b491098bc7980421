// SPDX-License-Identifier: Apache-2.0

package merge

import (
	"testing"
	"time"

	coreconfig "github.com/siderolabs/talos/pkg/machinery/config"
	"github.com/siderolabs/talos/pkg/machinery/config/generate"
	"github.com/siderolabs/talos/pkg/machinery/config/generate/secrets"
	"github.com/siderolabs/talos/pkg/machinery/config/machine"

	"github.com/maesh-dev/ichor/test/framework/check"
)

// typicalPatches are typical for a worker: a mirror with credentials, a volume, sysctls, node labels and kubelet config.
var typicalPatches = []string{`apiVersion: v1alpha1
kind: RegistryMirrorConfig
name: docker.io
endpoints:
  - url: https://mirror.example.com/v2/docker.io
    overridePath: true
---
apiVersion: v1alpha1
kind: RegistryAuthConfig
name: mirror.example.com
username: puller
password: secret
`, `apiVersion: v1alpha1
kind: UserVolumeConfig
name: longhorn
provisioning:
  diskSelector:
    match: disk.size > 100u * GiB && !system_disk
  minSize: 100GiB
  grow: true
filesystem:
  type: xfs
`, `apiVersion: v1alpha1
kind: SysctlConfig
params:
  vm.max_map_count: "262144"
  net.core.somaxconn: "4096"
  fs.inotify.max_user_watches: "1048576"
`, `apiVersion: v1alpha1
kind: KubeNodeConfig
labels:
  topology.kubernetes.io/zone: a
  topology.kubernetes.io/region: r
annotations:
  example.com/note: hello
`, `apiVersion: v1alpha1
kind: KubeletConfig
config:
  maxPods: 200
  serializeImagePulls: false
  evictionHard:
    memory.available: 500Mi
  systemReserved:
    cpu: 200m
    memory: 1Gi
---
apiVersion: v1alpha1
kind: UserVolumeConfig
name: longhorn
provisioning:
  maxSize: 90%
`}

func generated(t testing.TB, machineType machine.Type) coreconfig.Provider {
	t.Helper()

	contract := coreconfig.TalosVersion1_14

	bundle, err := secrets.NewBundle(secrets.NewFixedClock(time.Unix(1700000000, 0)), contract, secrets.WithECDSAServiceAccountKey())
	check.NoError(t, err)

	input, err := generate.NewInput("demo", "https://10.0.0.1:6443", "1.36.0",
		generate.WithVersionContract(contract), generate.WithSecretsBundle(bundle), generate.WithInstallDisk("/dev/sda"))
	check.NoError(t, err)

	provider, err := input.Config(machineType)
	check.NoError(t, err)

	return provider
}
