// SPDX-License-Identifier: Apache-2.0

package report

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/siderolabs/gen/xslices"
	"github.com/siderolabs/talos/pkg/machinery/gendata"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	ichorversion "github.com/maesh-dev/ichor/internal/core/version"
)

// VersionResult is the output of the version command.
type VersionResult struct {
	// Version is the CLI's version.
	Version string `json:"version"`

	// Machinery is the version of the Talos library that generates and validates configs.
	Machinery string `json:"machinery"`

	// ConfigContracts lists the contracts available to new clusters, oldest first.
	ConfigContracts []string `json:"configContracts"`

	// ClusterAPIContract is the supported API version of Cluster API objects.
	ClusterAPIContract string `json:"clusterAPIContract"`

	// Go is the Go version that built the binary.
	Go string `json:"go"`

	// Platform is the binary's OS and architecture.
	Platform string `json:"platform"`
}

// NewVersionResult describes this binary. If version is empty, it uses the module version from the build info.
func NewVersionResult(version string) VersionResult {
	if info, ok := debug.ReadBuildInfo(); ok {
		version = cmp.Or(version, info.Main.Version)
	}

	return VersionResult{
		Version:            cmp.Or(version, "unknown"),
		Machinery:          gendata.VersionTag,
		ConfigContracts:    xslices.Map(ichorversion.Supported(), ichorversion.Contract.String),
		ClusterAPIContract: clusterv1.GroupVersion.Version,
		Go:                 runtime.Version(),
		Platform:           runtime.GOOS + "/" + runtime.GOARCH,
	}
}

// Text returns one line for each version.
func (r VersionResult) Text() string {
	return fmt.Sprintf("clusterctl-ichor %s\nTalos machinery %s\nconfig contracts %s to %s\nCluster API contract %s\n%s %s\n",
		r.Version, r.Machinery, r.ConfigContracts[0], r.ConfigContracts[len(r.ConfigContracts)-1], r.ClusterAPIContract, r.Go, r.Platform)
}
