// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"cmp"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// Names of the available tools.
const (
	KubeAPIServer         = "kube-apiserver"
	KubeControllerManager = "kube-controller-manager"
	Kubectl               = "kubectl"
	Etcd                  = "etcd"

	// CAPICore is the Cluster API core manager.
	CAPICore = "capi-core-manager"

	// CAPICoreFastRetry is the core manager for tests. It retries connections to workload clusters every second instead of
	// every 30, and its MachineSet controller lists Machines live.
	CAPICoreFastRetry = "capi-core-manager-for-tests"

	// CAPICoreLoopback is the core manager that is installed for the up command. Its webhooks accept only local,
	// authenticated clients.
	CAPICoreLoopback = "capi-core-manager-loopback"

	// Clusterctl is Cluster API's command line, for moves between management clusters.
	Clusterctl = "clusterctl"

	// CAPICoreComponents is the core-components.yaml of a Cluster API release, with CRDs, roles and webhooks. kustomize
	// builds it from the same module as CAPICore.
	CAPICoreComponents = "core-components.yaml"

	// OldestCAPICore and OldestCAPICoreComponents are those of the oldest supported Cluster API.
	OldestCAPICore           = "oldest-capi-core-manager"
	OldestCAPICoreComponents = "oldest-core-components.yaml"

	// CAPD is the manager of Cluster API's infrastructure provider for tests. Its in-memory backend creates Nodes without machines.
	CAPD = "capd-manager"

	// CAPDComponents is the YAML that a Cluster API release ships for CAPD.
	CAPDComponents = "infrastructure-components-development.yaml"
)

// tool describes how to build one test tool.
type tool struct {
	name string

	// module is the nested module's directory, below this package's.
	module string

	// modfile names another file than go.mod, for a module that is built against several versions of a dependency.
	modfile string

	// versionOf is the module in the nested go.mod whose version is the tool's version.
	versionOf string

	// mainPackage is the package to build. It is empty for a file that make produces.
	mainPackage string

	// versionPackages hold the gitVersion variables. Kubernetes components report and sometimes compare them, so a build
	// without them would not behave like a release.
	versionPackages []string

	// make produces a file that is not a Go program.
	make func(job) error
}

func (t tool) goModFile() string { return cmp.Or(t.modfile, "go.mod") }

// catalog lists the tools in build order: quick and widely needed ones first.
var catalog = append([]tool{
	{
		name: Etcd, module: "etcd",
		versionOf:   "go.etcd.io/etcd/server/v3",
		mainPackage: "go.etcd.io/etcd/server/v3",
	},
	kubernetes(KubeAPIServer),
	kubernetes(KubeControllerManager),
	kubernetes(Kubectl),
	{
		name: CAPICore, module: "capi",
		versionOf:       "sigs.k8s.io/cluster-api",
		mainPackage:     "sigs.k8s.io/cluster-api/core",
		versionPackages: []string{"sigs.k8s.io/cluster-api/version"},
	},
	{
		name: CAPICoreFastRetry, module: "capi",
		versionOf:       "sigs.k8s.io/cluster-api",
		versionPackages: []string{"sigs.k8s.io/cluster-api/version"},
		make:            buildFastRetry,
	},
	{
		name: CAPICoreLoopback, module: "capi",
		versionOf:       "sigs.k8s.io/cluster-api",
		versionPackages: []string{"sigs.k8s.io/cluster-api/version"},
		make:            buildLoopback,
	},
	{
		name: Clusterctl, module: "capi",
		versionOf:       "sigs.k8s.io/cluster-api",
		mainPackage:     "sigs.k8s.io/cluster-api/cmd/clusterctl",
		versionPackages: []string{"sigs.k8s.io/cluster-api/version"},
	},
	{
		name: CAPICoreComponents, module: "capi",
		versionOf: "sigs.k8s.io/cluster-api",
		make:      kustomizeModule("sigs.k8s.io/cluster-api", "core/config/default"),
	},
	{
		name: OldestCAPICore, module: "capi-oldest",
		versionOf:       "sigs.k8s.io/cluster-api",
		mainPackage:     "sigs.k8s.io/cluster-api",
		versionPackages: []string{"sigs.k8s.io/cluster-api/version"},
	},
	{
		name: OldestCAPICoreComponents, module: "capi-oldest",
		versionOf: "sigs.k8s.io/cluster-api",
		make:      kustomizeModule("sigs.k8s.io/cluster-api", "config/default"),
	},
	{
		name: CAPD, module: "capd",
		versionOf:       "sigs.k8s.io/cluster-api/test",
		mainPackage:     "sigs.k8s.io/cluster-api/test/infrastructure/docker",
		versionPackages: []string{"sigs.k8s.io/cluster-api/version"},
	},
	{
		name: CAPDComponents, module: "capd",
		versionOf: "sigs.k8s.io/cluster-api/test",
		make:      kustomizeModule("sigs.k8s.io/cluster-api/test", "infrastructure/docker/config/default"),
	},
}, validators()...)

func kubernetes(name string) tool {
	return tool{
		name: name, module: "kubernetes",
		versionOf:   "k8s.io/kubernetes",
		mainPackage: "k8s.io/kubernetes/cmd/" + name,
		versionPackages: []string{
			"k8s.io/component-base/version",
			"k8s.io/client-go/pkg/version",
		},
	}
}

// Validator names the tool that loads and validates machine configs with the machinery of one of version.Older.
func Validator(minor version.Contract) string { return "machinery-validate-" + minor.String()[1:] }

func validators() (list []tool) {
	for _, minor := range version.Older() {
		list = append(list, tool{
			name: Validator(minor), module: "machinery", modfile: "talos-" + minor.String()[1:] + ".mod",
			versionOf:   "github.com/siderolabs/talos/pkg/machinery",
			mainPackage: ".",
		})
	}
	list[len(list)-1].modfile = "go.mod"
	return list
}
