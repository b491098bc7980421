// SPDX-License-Identifier: Apache-2.0

package disruption

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/nodeops/schedule"
)

// The keys of the plan ConfigMap. The rows are compressed, so that those of several thousand nodes fit.
const (
	summaryKey  = "summary.json"
	nodesKey    = "nodes.json.gz"
	settingsKey = "settings"
	leaderKey   = "leader"
)

// PlanName returns the name of the ConfigMap in which the scheduler publishes a Cluster's plan. It is a report: the
// scheduler rebuilds it from the Machines and their nodes.
func PlanName(cluster string) string { return cluster + "-node-plan" }

func getPlan(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster) (*corev1.ConfigMap, error) {
	return getConfigMap(ctx, reader, cluster, PlanName(cluster.Name))
}

// getConfigMap reads one of the Cluster's ConfigMaps. If it does not exist, it returns an empty one that Save creates.
func getConfigMap(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster, name string) (*corev1.ConfigMap, error) {
	object := NewConfigMap(cluster, name)
	if err := reader.Get(ctx, client.ObjectKeyFromObject(object), object); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("read ConfigMap %s: %w", object.Name, err)
	}

	return object, nil
}

// ReadSummary returns the summary of a Cluster's plan. It is empty until a valid plan has been published.
func ReadSummary(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster) (schedule.Summary, error) {
	object, err := getPlan(ctx, reader, cluster)
	if err != nil {
		return schedule.Summary{}, err
	}

	return summaryOf(object), nil
}

func summaryOf(object *corev1.ConfigMap) schedule.Summary {
	summary := schedule.Summary{Settings: object.Data[settingsKey], Leader: object.Data[leaderKey]}
	if json.Unmarshal([]byte(object.Data[summaryKey]), &summary) != nil {
		return schedule.Summary{}
	}

	return summary
}

// ReadPlan returns a Cluster's plan. It is empty until one has been published.
func ReadPlan(ctx context.Context, reader client.Reader, cluster *clusterv1.Cluster) (schedule.Plan, error) {
	plan := schedule.Plan{Nodes: []schedule.Row{}}

	object, err := getPlan(ctx, reader, cluster)
	if err != nil || object.ResourceVersion == "" {
		return plan, err
	}

	plan.Summary = summaryOf(object)

	rows, err := gzip.NewReader(bytes.NewReader(object.BinaryData[nodesKey]))
	if err == nil {
		err = json.NewDecoder(rows).Decode(&plan.Nodes)
	}

	if err != nil {
		return plan, fmt.Errorf("decode ConfigMap %s: %w", object.Name, err)
	}

	return plan, nil
}

// WritePlan publishes a plan.
func WritePlan(ctx context.Context, c client.Client, cluster *clusterv1.Cluster, plan schedule.Plan) error {
	object, err := getPlan(ctx, c, cluster)
	if err != nil {
		return err
	}

	var rows bytes.Buffer

	compressor := gzip.NewWriter(&rows)
	summary, err := json.Marshal(plan.Summary)

	if err := errors.Join(err, json.NewEncoder(compressor).Encode(plan.Nodes), compressor.Close()); err != nil {
		return fmt.Errorf("encode the plan: %w", err)
	}

	object.Data = map[string]string{summaryKey: string(summary), settingsKey: plan.Settings, leaderKey: plan.Leader}
	object.BinaryData = map[string][]byte{nodesKey: rows.Bytes()}

	return Save(ctx, c, object)
}
