// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package upstream_test

import (
	"context"
	"encoding/base64"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	capie2e "sigs.k8s.io/cluster-api/test/e2e"
	"sigs.k8s.io/cluster-api/test/framework"
	"sigs.k8s.io/cluster-api/test/framework/clusterctl"

	"github.com/maesh-dev/ichor/test/framework/builder"
)

var _ = Describe("QuickStart", func() {
	capie2e.QuickStartSpec(ctx, func() capie2e.QuickStartSpecInput {
		return capie2e.QuickStartSpecInput{
			E2EConfig: e2eConfig, ClusterctlConfigPath: clusterctlConfig, BootstrapClusterProxy: management, ArtifactFolder: *artifacts,
			SkipCleanup: *skipCleanup, InfrastructureProvider: &infrastructure, ControlPlaneWaiters: waiters,
		}
	})
})

var _ = Describe("MachineDeploymentScale", func() {
	capie2e.MachineDeploymentScaleSpec(ctx, func() capie2e.MachineDeploymentScaleSpecInput {
		return capie2e.MachineDeploymentScaleSpecInput{
			E2EConfig: e2eConfig, ClusterctlConfigPath: clusterctlConfig, BootstrapClusterProxy: management, ArtifactFolder: *artifacts,
			SkipCleanup: *skipCleanup, InfrastructureProvider: &infrastructure, ControlPlaneWaiters: waiters,
		}
	})
})

// This spec runs only the scaling steps of Cluster API's scale spec. The full spec ends by requiring an Available
// Cluster, and a Cluster without a control-plane provider never becomes Available.
var _ = It("MachineDeploymentScale on CAPD", Label("capd"), func() {
	for _, name := range []string{"KUBERNETES_CA", "ETCD_CA"} {
		certificate, key, err := builder.RSAAuthority(name)
		Expect(err).NotTo(HaveOccurred())
		GinkgoT().Setenv(name+"_CERT_B64", base64.StdEncoding.EncodeToString(certificate))
		GinkgoT().Setenv(name+"_KEY_B64", base64.StdEncoding.EncodeToString(key))
	}

	const spec = "capd-scale"

	namespace, cancelWatches := framework.SetupSpecNamespace(ctx, spec, management, *artifacts, nil)
	result := &clusterctl.ApplyClusterTemplateAndWaitResult{}
	workerIntervals := e2eConfig.GetIntervals(spec, "wait-worker-nodes")

	defer func() {
		framework.DumpSpecResourcesAndCleanup(ctx, spec, management, clusterctlConfig, *artifacts, namespace, cancelWatches, result.Cluster, e2eConfig.GetIntervals, *skipCleanup)
	}()

	clusterctl.ApplyClusterTemplateAndWait(ctx, clusterctl.ApplyClusterTemplateAndWaitInput{
		ClusterProxy: management, ControlPlaneWaiters: waiters,
		ConfigCluster: clusterctl.ConfigClusterInput{
			LogFolder: *artifacts, ClusterctlConfigPath: clusterctlConfig, KubeconfigPath: management.GetKubeconfigPath(),
			InfrastructureProvider: "docker", Flavor: "capd", Namespace: namespace.Name, ClusterName: spec,
			KubernetesVersion: e2eConfig.MustGetVariable(capie2e.KubernetesVersion), ControlPlaneMachineCount: new(int64(1)), WorkerMachineCount: new(int64(1)),
		},
		WaitForClusterIntervals:      e2eConfig.GetIntervals(spec, "wait-cluster"),
		WaitForControlPlaneIntervals: e2eConfig.GetIntervals(spec, "wait-control-plane"),
		WaitForMachineDeployments:    workerIntervals,
	}, result)

	for _, replicas := range []int32{3, 1} {
		framework.ScaleAndWaitMachineDeployment(ctx, framework.ScaleAndWaitMachineDeploymentInput{
			ClusterProxy: management, Cluster: result.Cluster, MachineDeployment: result.MachineDeployments[0],
			Replicas: replicas, WaitForMachineDeployments: workerIntervals,
		})
	}

	framework.VerifyMachinesReady(ctx, framework.VerifyMachinesReadyInput{Lister: management.GetClient(), Namespace: namespace.Name, Name: spec})
})

var _ = Describe("MachineDeploymentRemediation", func() {
	capie2e.MachineDeploymentRemediationSpec(ctx, func() capie2e.MachineDeploymentRemediationSpecInput {
		input := capie2e.MachineDeploymentRemediationSpecInput{
			E2EConfig: e2eConfig, ClusterctlConfigPath: clusterctlConfig, BootstrapClusterProxy: management, ArtifactFolder: *artifacts,
			SkipCleanup: *skipCleanup, InfrastructureProvider: &infrastructure, ControlPlaneWaiters: waiters,
			Flavor: new(clusterctl.DefaultFlavor),
		}
		input.ControlPlaneWaiters.WaitForControlPlaneInitialized = addHealthCheck

		return input
	})
})

// addHealthCheck adds the MachineHealthCheck that the remediation spec expects, so that it needs no template of its own.
func addHealthCheck(ctx context.Context, input clusterctl.ApplyCustomClusterTemplateAndWaitInput, result *clusterctl.ApplyCustomClusterTemplateAndWaitResult) {
	waiters.WaitForControlPlaneInitialized(ctx, input, result)

	Expect(management.GetClient().Create(ctx, &clusterv1.MachineHealthCheck{
		ObjectMeta: metav1.ObjectMeta{Namespace: input.Namespace, Name: input.ClusterName},
		Spec: clusterv1.MachineHealthCheckSpec{
			ClusterName: input.ClusterName,
			Selector:    metav1.LabelSelector{MatchLabels: map[string]string{clusterv1.MachineDeploymentNameLabel: input.ClusterName + "-workers"}},
			Checks: clusterv1.MachineHealthCheckChecks{
				NodeStartupTimeoutSeconds: new(int32(0)),
				UnhealthyNodeConditions:   []clusterv1.UnhealthyNodeCondition{{Type: "E2ENodeUnhealthy", Status: corev1.ConditionTrue, TimeoutSeconds: new(int32(1))}},
			},
		},
	})).To(Succeed())
}

// Upstream's KCPAndMachineDeploymentRolloutSpec requires a KubeadmControlPlane. This runs its two MachineDeployment
// rollout steps.
var _ = Describe("MachineDeploymentRollout", func() {
	capie2e.QuickStartSpec(ctx, func() capie2e.QuickStartSpecInput {
		return capie2e.QuickStartSpecInput{
			E2EConfig: e2eConfig, ClusterctlConfigPath: clusterctlConfig, BootstrapClusterProxy: management, ArtifactFolder: *artifacts,
			SkipCleanup: *skipCleanup, InfrastructureProvider: &infrastructure, ControlPlaneWaiters: waiters,
			PostMachinesProvisioned: rollOutWorkers,
		}
	})
})

func rollOutWorkers(proxy framework.ClusterProxy, namespace, name string) {
	input := framework.UpgradeMachineDeploymentInfrastructureRefAndWaitInput{
		ClusterProxy: proxy,
		Cluster:      framework.GetClusterByName(ctx, framework.GetClusterByNameInput{Getter: proxy.GetClient(), Namespace: namespace, Name: name}),
		MachineDeployments: framework.GetMachineDeploymentsByCluster(ctx, framework.GetMachineDeploymentsByClusterInput{
			Lister: proxy.GetClient(), Namespace: namespace, ClusterName: name,
		}),
		WaitForMachinesToBeUpgraded: e2eConfig.GetIntervals("md-rollout", "wait-machine-upgrade"),
	}
	framework.UpgradeMachineDeploymentInPlaceMutableFieldsAndWait(ctx, framework.UpgradeMachineDeploymentInPlaceMutableFieldsAndWaitInput(input))
	framework.UpgradeMachineDeploymentInfrastructureRefAndWait(ctx, input)
}

var _ = Describe("ClusterClassChanges", Label("topology"), func() {
	capie2e.ClusterClassChangesSpec(ctx, func() capie2e.ClusterClassChangesSpecInput {
		return capie2e.ClusterClassChangesSpecInput{
			E2EConfig: e2eConfig, ClusterctlConfigPath: clusterctlConfig, BootstrapClusterProxy: management, ArtifactFolder: *artifacts,
			SkipCleanup: *skipCleanup, InfrastructureProvider: &infrastructure, ControlPlaneWaiters: waiters,
			Flavor:                   "topology",
			ModifyControlPlaneFields: map[string]any{"spec.remediation.maxRetry": int64(7)},
			ModifyMachineDeploymentBootstrapConfigTemplateFields: map[string]any{"spec.template.spec.hostname.source": "InfrastructureMachineName"},
		}
	})
})
