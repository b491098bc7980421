// SPDX-License-Identifier: Apache-2.0

package tables

import (
	"slices"

	"github.com/maesh-dev/ichor/internal/codegen/model"
)

// refusals lists the fields that no patch may set. Each message names the field, and then the alternative.
func refusals() []model.Refusal {
	return slices.Concat(clusterSecrets(), identityFields(), upstreamRefusals())
}

// clusterSecrets lists the secrets bundle's fields. Setting one could take over the cluster or disconnect the machine.
func clusterSecrets() []model.Refusal {
	const (
		secret = ": cluster secret; it comes from the secrets bundle"
		trust  = ": trust root; use TalosClusterConfig.spec.acceptedCAsSecretRef"
	)

	owned := []model.Refusal{
		{Go: legacy + "MachineConfig.MachineToken", Message: "machine.token" + secret},
		{Go: legacy + "MachineConfig.MachineCA", Message: "machine.ca" + secret},
		{Go: legacy + "MachineConfig.MachineAcceptedCAs", Message: "machine.acceptedCAs" + trust},
		{Go: legacy + "ClusterConfig.ClusterSecret", Message: "cluster.secret" + secret},
		{Go: legacy + "ClusterConfig.BootstrapToken", Message: "cluster.token" + secret},
		{Go: legacy + "ClusterConfig.ClusterAESCBCEncryptionSecret", Message: "cluster.aescbcEncryptionSecret" + secret},
		{Go: legacy + "ClusterConfig.ClusterSecretboxEncryptionSecret", Message: "cluster.secretboxEncryptionSecret" + secret},
		{Go: legacy + "ClusterConfig.ClusterCA", Message: "cluster.ca" + secret},
		{Go: legacy + "ClusterConfig.ClusterAcceptedCAs", Message: "cluster.acceptedCAs" + trust},
		{Go: legacy + "ClusterConfig.ClusterAggregatorCA", Message: "cluster.aggregatorCA" + secret},
		{Go: legacy + "ClusterConfig.ClusterServiceAccount", Message: "cluster.serviceAccount" + secret},
		{Go: legacy + "EtcdConfig.RootCA", Message: "cluster.etcd.ca" + secret},
		{Go: legacy + "ClusterConfig.ClusterID", Message: "cluster.id: identity of the cluster; it comes from the secrets bundle"},
	}

	for i := range owned {
		owned[i].Owner = model.Bundle
	}

	return owned
}

// identityFields lists the fields that define a machine's cluster and role.
func identityFields() []model.Refusal {
	const cluster = ": follows from the Cluster object"

	return []model.Refusal{
		{Go: legacy + "MachineConfig.MachineType", Owner: model.Cluster, Message: "machine.type: follows from the Machine's role"},
		{Go: legacy + "ClusterConfig.ClusterName", Owner: model.Cluster, Message: "cluster.clusterName" + cluster},
		{Go: legacy + "ControlPlaneConfig.Endpoint", Owner: model.Cluster, Message: "cluster.controlPlane.endpoint" + cluster},
	}
}
