// SPDX-License-Identifier: Apache-2.0

package version

// facts are what machinery does not provide about a Talos minor. Each tag says where to find one, with paths in siderolabs/talos. A test
// rejects zero values, so write an empty list or map if there is nothing to state.
type facts struct {
	kubernetes    string            `find:"DefaultKubernetesVersion in pkg/machinery/constants, at the last known tag"`
	viaTalos      []string          `find:"the latest good tag of the previous minor, if upgrades pass through that"`
	viaKubernetes []string          `find:"a release of each Kubernetes minor that upgrades now pass through; see pkg/machinery/compatibility"`
	etcd          etcdFacts         `find:"DefaultEtcdVersion in pkg/machinery/constants, and the flags in internal/app/machined/pkg/system/services/etcd.go"`
	etcdUpgrade   string            `find:"the release that all members need first, or anyEtcd; see the upgrade guide of DefaultEtcdVersion"`
	images        []ImageTags       `find:"pkg/images/list.go and pkg/machinery/constants at each tag, in ascending order"`
	backports     []backportedField `find:"the changes to pkg/machinery between the tags that images lists"`
	newValues     []valueRule       `find:"the changes to the decoders and validation in pkg/machinery since the previous minor"`
	badReleases   map[string]defect `find:"the release notes and issues, and storage/iscsi-tools of siderolabs/extensions at each tag"`
}

// minors has a row for each supported Talos minor. docs/new-talos-minor.md describes how to add one.
var minors = map[uint64]facts{
	12: {
		kubernetes:    "v1.35.4",
		viaTalos:      []string{},
		viaKubernetes: []string{"v1.31.14", "v1.32.11", "v1.33.7", "v1.34.3"},
		etcd:          etcd36,
		etcdUpgrade:   anyEtcd,
		images: []ImageTags{
			{12, 0, 4, "3.10", "v1.13.2", "v3.6.7", "v0.27.4", ""},
			{12, 5, 6, "3.10", "v1.13.2", "v3.6.8", "v0.27.4", ""},
			{12, 7, 7, "3.10", "v1.13.2", "v3.6.9", "v0.27.4", ""},
			{12, 8, 8, "3.10.1", "v1.14.3", "v3.6.11", "v0.27.4", ""},
			{12, 9, 11, "3.10.1", "v1.14.2", "v3.6.11", "v0.27.4", ""},
		},
		backports: []backportedField{
			{"BondConfig", "/failOverMac", mustTalos("v1.12.2")},
			{"v1alpha1", "/machine/network/kubespan/filters/excludeAdvertisedNetworks", mustTalos("v1.12.4")},
			{"OOMConfig", "/strictCgroupClassOrdering", mustTalos("v1.12.9")},
		},
		newValues:   []valueRule{},
		badReleases: map[string]defect{"v1.12.0": brokenRegistryTLS, "v1.12.1": brokenRegistryTLS},
	},
	13: {
		kubernetes:    "v1.36.3",
		viaTalos:      []string{},
		viaKubernetes: []string{"v1.35.4"},
		etcd:          etcd36,
		etcdUpgrade:   anyEtcd,
		images: []ImageTags{
			{13, 0, 0, "3.10.1", "v1.14.2", "v3.6.9", "v0.28.4", "v1.0.0"},
			{13, 1, 3, "3.10.1", "v1.14.2", "v3.6.11", "v0.28.4", "v1.0.0"},
			{13, 4, 6, "3.10.1", "v1.14.2", "v3.6.12", "v0.28.5", "v1.0.0"},
			{13, 7, 7, "3.10.1", "v1.14.4", "v3.6.12", "0.28.7", "v1.1.0"},
			{13, 8, 9, "3.10.1", "v1.14.6", "v3.6.12", "0.28.8", "v1.1.0"},
		},
		backports: []backportedField{
			{"OOMConfig", "/strictCgroupClassOrdering", mustTalos("v1.13.4")},
			{"v1alpha1", "/*/*/extraArgs/*/*", mustTalos("v1.13.6")},
		},
		newValues: []valueRule{
			// Talos 1.12 expects a number, but newer machinery writes the name.
			{kind: "BondConfig", field: "/failOverMac", value: "a mode by its name", meant: func(string) bool { return true }},
			{kind: "RawVolumeConfig", field: "/provisioning/maxSize", value: "a negative size", meant: isNegative},
			{kind: "SwapVolumeConfig", field: "/provisioning/maxSize", value: "a negative size", meant: isNegative},
			{kind: "UserVolumeConfig", field: "/provisioning/maxSize", value: "a negative size", meant: isNegative},
			{kind: "VolumeConfig", field: "/provisioning/maxSize", value: "a negative size", meant: isNegative},
		},
		badReleases: map[string]defect{"v1.13.2": brokenSchedulerPlugins, "v1.13.3": brokenSchedulerNumbers, "v1.13.8": brokenISCSI},
	},
	14: {
		kubernetes:    "v1.37.0",
		viaTalos:      []string{"v1.13.9"},
		viaKubernetes: []string{"v1.36.3"},
		etcd:          etcd37,
		etcdUpgrade:   "3.6.11", // https://etcd.io/docs/v3.7/upgrades/upgrade_3_7/
		images: []ImageTags{
			{14, 1, 1, "3.10.2", "v1.14.7", "3.7.1", "0.28.9", "v1.1.1"}, // The pause tag is that of v1.14.0-rc.1.
		},
		backports: []backportedField{},
		newValues: []valueRule{
			{kind: "VolumeConfig", field: "/name", value: "a volume other than STATE, EPHEMERAL and IMAGECACHE", meant: oneOf("ETCD", "CRI", "KUBELET", "LOG")},
		},
		badReleases: map[string]defect{"v1.14.0-beta.0": brokenISCSI, "v1.14.0-beta.1": brokenISCSI},
	},
}

// Talos sets flags for etcd 3.6 that were removed in 3.7, and flags for 3.7 that were added in 3.6.
var (
	etcd36 = etcdFacts{version: "3.6", advised: "3.6", starts: func(minor int) bool { return minor <= 6 }}
	etcd37 = etcdFacts{version: "3.7", advised: "3.6 or 3.7", starts: func(minor int) bool { return minor >= 6 }}
)

func (t Talos) facts() facts { return minors[t.Minor()] }

// DefaultKubernetes returns the default of the last known release of the same Talos minor.
func DefaultKubernetes(talos Talos) string { return talos.facts().kubernetes }
