// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/plantest"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
	"github.com/maesh-dev/ichor/test/tools"
)

const (
	smallFleet, largeFleet = 10, 100
	overviewNodes          = 10
	overviewRounds         = 9

	maxOverviewSeconds = 2
	maxOverviewGrowth  = 12
)

// measureOverview times the process of plan -A. Each Cluster has its own namespace, and a stored plan. No managers or nodes run.
func measureOverview(ctx context.Context, world *scale.World, _ sizes) ([]result, error) {
	folder, err := os.MkdirTemp("", "ichor-bench-")
	if err != nil {
		return nil, err
	}

	defer func() { _ = os.RemoveAll(folder) }()

	program := filepath.Join(folder, "clusterctl-ichor")

	root, err := tools.RepositoryRoot()
	if err != nil {
		return nil, err
	}

	crds, err := harness.ReadCRDs(filepath.Join(root, "config/controlplane/crd/bases"))
	if err := errors.Join(err, world.InstallCRDs(ctx, crds...)); err != nil {
		return nil, err
	}

	c, err := client.New(world.Config(), client.Options{Scheme: stage.NewScheme()})
	if err := errors.Join(err, buildCLI(ctx, program)); err != nil {
		return nil, err
	}

	took := map[int]time.Duration{}
	stored := 0

	for _, clusters := range []int{smallFleet, largeFleet} {
		for ; stored < clusters; stored++ {
			if err := storeCluster(ctx, c, fmt.Sprintf("team-%d", stored)); err != nil {
				return nil, err
			}
		}

		if took[clusters], err = timeOverview(ctx, program, world.KubeconfigPath(), clusters); err != nil {
			return nil, err
		}
	}

	name := fmt.Sprintf("plan -A for %d clusters of %d nodes", largeFleet, overviewNodes)
	few, many := took[smallFleet], took[largeFleet]

	return []result{
		limited(name, many.Seconds(), second, maxOverviewSeconds, fmt.Sprintf("median of %d", overviewRounds)),
		limited(name+", growth", float64(many)/float64(few), times, maxOverviewGrowth, fmt.Sprintf("%v for %d", few.Round(time.Millisecond), smallFleet)),
	}, nil
}

func storeCluster(ctx context.Context, c client.Client, namespace string) error {
	meta := metav1.ObjectMeta{Namespace: namespace, Name: "c"}

	cluster := &clusterv1.Cluster{ObjectMeta: meta}
	tcp := newControlPlane(cluster)

	return errors.Join(c.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}), c.Create(ctx, tcp), c.Create(ctx, cluster),
		plantest.Store(ctx, c, cluster, (&uiFleet{nodes: overviewNodes}).plan()))
}

// newControlPlane returns a TalosControlPlane that only holds the summary of a plan, and makes the Cluster refer to it.
func newControlPlane(cluster *clusterv1.Cluster) *controlplanev1.TalosControlPlane {
	tcp := &controlplanev1.TalosControlPlane{ObjectMeta: metav1.ObjectMeta{Namespace: cluster.Namespace, Name: cluster.Name}}
	tcp.Spec.Version = "v1.36.1"
	tcp.Spec.MachineTemplate.Spec.InfrastructureRef = clusterv1.ContractVersionedObjectReference{APIGroup: "example.com", Kind: "MachineTemplate", Name: "c"}

	cluster.Spec.ControlPlaneRef = clusterv1.ContractVersionedObjectReference{APIGroup: controlplanev1.GroupVersion.Group, Kind: "TalosControlPlane", Name: tcp.Name}

	return tcp
}

func timeOverview(ctx context.Context, program, kubeconfig string, clusters int) (time.Duration, error) {
	durations := make([]time.Duration, overviewRounds)

	for i := range durations {
		begin := time.Now()
		output, err := exec.CommandContext(ctx, program, "plan", "-A", "--kubeconfig", kubeconfig).CombinedOutput()
		durations[i] = time.Since(begin)

		if rows := bytes.Count(output, fmt.Appendf(nil, " 0/%d ", overviewNodes)); err != nil || rows != clusters {
			return 0, errors.Join(err, fmt.Errorf("plan -A printed %d of %d rows: %s", rows, clusters, output))
		}
	}

	return median(durations), nil
}
