// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package upstream_test runs Cluster API's own e2e specs against Ichor.
package upstream_test

import (
	"context"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/test/framework"
	"sigs.k8s.io/cluster-api/test/framework/clusterctl"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/cluster-api/util/kubeconfig"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	local "github.com/maesh-dev/ichor/test/framework/clusterctl"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/framework/stage"
)

var (
	configPath     = flag.String("e2e.config", "config.yaml", "e2e config file in Cluster API's format")
	kubeconfigPath = flag.String("e2e.kubeconfig", "", "management cluster with all providers installed; by default the suite starts a local one")
	artifacts      = flag.String("e2e.artifacts-folder", "../../../_artifacts/e2e", "directory for logs and resource dumps")
	skipCleanup    = flag.Bool("e2e.skip-resource-cleanup", false, "keep the workload clusters")
)

var (
	ctx              = context.Background()
	e2eConfig        *clusterctl.E2EConfig
	clusterctlConfig string
	management       framework.ClusterProxy

	// infrastructure is the first infrastructure provider of the config.
	infrastructure string
)

// This is the entry point for the package's Ginkgo specs, which run Cluster API's own end-to-end tests against Ichor.
func TestClusterAPIUpstreamSpecsPass(t *testing.T) {
	ctrl.SetLogger(GinkgoLogr)
	RegisterFailHandler(Fail)
	RunSpecs(t, "Ichor")
}

var _ = BeforeSuite(func() {
	if *kubeconfigPath == "" {
		management = directProxy{framework.NewClusterProxy("management", startManagementCluster(), stage.NewScheme())}
	} else {
		management = framework.NewClusterProxy("management", *kubeconfigPath, stage.NewScheme())
	}

	e2eConfig = loadConfig()
	Expect(e2eConfig.InfrastructureProviders()).NotTo(BeEmpty(), "%s lists no infrastructure provider", *configPath)
	infrastructure = e2eConfig.InfrastructureProviders()[0]
	clusterctlConfig = clusterctl.CreateRepository(ctx, clusterctl.CreateRepositoryInput{E2EConfig: e2eConfig, RepositoryFolder: GinkgoT().TempDir()})
})

// loadConfig replaces clusterctl.LoadE2EConfig, which insists on providers named kubeadm. It also expands environment variables.
func loadConfig() *clusterctl.E2EConfig {
	path, err := filepath.Abs(*configPath)
	Expect(err).NotTo(HaveOccurred())

	content, err := os.ReadFile(path)
	Expect(err).NotTo(HaveOccurred())

	loaded := &clusterctl.E2EConfig{}
	Expect(yaml.UnmarshalStrict([]byte(os.ExpandEnv(string(content))), loaded)).To(Succeed())
	loaded.Defaults()
	loaded.AbsPaths(filepath.Dir(path))

	return loaded
}

// startManagementCluster installs all providers with clusterctl in a local cluster and returns its kubeconfig.
func startManagementCluster() string {
	w, err := local.Start(ctx, local.Options{CAPD: true})
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(w.Stop)
	DeferCleanup(func() error {
		logs := filepath.Join(*artifacts, "management-logs")

		return errors.Join(os.RemoveAll(logs), os.CopyFS(logs, os.DirFS(w.LogDir())))
	})

	providers := []string{"sim"}
	if Label("capd").MatchesLabelFilter(GinkgoLabelFilter()) {
		providers = append(providers, "docker")
	}

	Expect(w.Init(ctx, local.Version, providers...)).To(Succeed())
	GinkgoT().Setenv("E2E_REPOSITORY", w.Repository())

	return w.KubeconfigPath()
}

// directProxy connects to workload clusters directly. For in-memory clusters the framework forwards a port, which needs
// a real kubelet.
type directProxy struct{ framework.ClusterProxy }

func (p directProxy) GetWorkloadCluster(ctx context.Context, namespace, name string, options ...framework.Option) framework.ClusterProxy {
	content, err := kubeconfig.FromSecret(ctx, p.GetClient(), client.ObjectKey{Namespace: namespace, Name: name})
	Expect(err).NotTo(HaveOccurred())

	path := filepath.Join(GinkgoT().TempDir(), "kubeconfig")
	Expect(os.WriteFile(path, content, 0o600)).To(Succeed())

	return framework.NewClusterProxy(name, path, p.GetScheme(), options...)
}

// waiters wait for the control plane through the Cluster's conditions. The default waiters of Cluster API's test
// framework look for a KubeadmControlPlane.
var waiters = clusterctl.ControlPlaneWaiters{
	WaitForControlPlaneInitialized:   waitFor(clusterv1.ClusterControlPlaneInitializedCondition),
	WaitForControlPlaneMachinesReady: waitFor(clusterv1.ClusterControlPlaneMachinesReadyCondition),
}

func waitFor(condition string) clusterctl.Waiter {
	return func(ctx context.Context, input clusterctl.ApplyCustomClusterTemplateAndWaitInput, result *clusterctl.ApplyCustomClusterTemplateAndWaitResult) {
		Eventually(func(g Gomega) {
			g.Expect(input.ClusterProxy.GetClient().Get(ctx, client.ObjectKeyFromObject(result.Cluster), result.Cluster)).To(Succeed())
			g.Expect(conditions.IsTrue(result.Cluster, condition)).To(BeTrue(), scenario.Describe(result.Cluster))
		}, input.WaitForControlPlaneIntervals...).Should(Succeed())
	}
}
