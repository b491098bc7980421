// SPDX-License-Identifier: Apache-2.0

package taloscontrolplane

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"unicode/utf8"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/talos"
	"github.com/maesh-dev/ichor/internal/controller/clustersecrets"
	"github.com/maesh-dev/ichor/internal/core/controlplane"
	"github.com/maesh-dev/ichor/internal/core/etcd"
	"github.com/maesh-dev/ichor/test/framework/check"
)

// Messages stay within the API's limit for any input from nodes, users and Cluster API, and any number of machines. So
// do the summaries that Cluster API builds from a Machine's conditions.
func TestStatusMessagesStayWithinCRDLimits(t *testing.T) {
	content, err := os.ReadFile("../../../config/controlplane/crd/bases/controlplane.ichor.maesh.dev_taloscontrolplanes.yaml")
	check.NoError(t, err)

	definition := &apiextensionsv1.CustomResourceDefinition{}
	check.NoError(t, yaml.Unmarshal(content, definition))

	status := definition.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["status"].Properties
	planLimit := status["plan"].Properties["message"].MaxLength
	conditionLimit := status["conditions"].Items.Schema.Properties["message"].MaxLength

	// Add 40 Machines, and fill every string that reaches a message with 160,000 characters.
	long := strings.Repeat("endless ", 20_000)
	seen := healthyPlane()

	for i := range 40 {
		name := fmt.Sprintf("more-%d", i)
		object := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: clusterv1.MachineSpec{ProviderID: "sim:///" + name, Version: "v1.36.1"}}
		seen.machines = append(seen.machines, &machine{object: object, stored: object.DeepCopy()})
		seen.snapshot.Machines = append(seen.snapshot.Machines, controlplane.Machine{
			Name: name, Ours: true, Differences: []controlplane.Difference{{Message: name + long}, {Message: long}}, Etcd: etcd.View{Answered: true, Problem: long},
		})
	}

	seen.plane = newMemory().of(client.ObjectKey{Name: "cp"}, "plane")

	for i, m := range seen.machines {
		m.object.UID = types.UID(m.object.Name)
		conditions.Set(m.object, falseCondition(clusterv1.MachineHealthCheckSucceededCondition, "X", long))
		conditions.Set(m.object, falseCondition(controlplanev1.MachineOwnerRemediatedCondition, "X", long))

		seen.plane.views[m.object.UID] = view{at: seen.snapshot.Now, node: talos.Node{
			Etcd: seen.snapshot.Machines[i].Etcd, Hostname: long, PodsKnown: true, Stage: long,
			StaticPods: []talos.StaticPod{{Component: "kube-apiserver", Problem: long}, {Component: "kube-scheduler", Problem: long}},
			Services:   []talos.Service{{ID: long, State: long}},
		}}
	}

	seen.nodes = bootstrapStub{}
	seen.evaluateHealth(0)

	// Check the Machines' conditions. Cluster API's summaries repeat the readiness gates' messages, so those may use only
	// half the limit.
	for _, m := range seen.machines {
		remediation(m.object, &controlplane.RemediationNote{Machine: m.object.Name, Reason: "X", Message: long})(m.object)

		sum := 0

		for _, gate := range readinessGates {
			sum += utf8.RuneCountInString(conditions.GetMessage(m.object, gate.ConditionType))
		}

		if sum == 0 || int64(2*sum) > *conditionLimit {
			t.Errorf("Machine %s: the readiness gates' messages have %d characters", m.object.Name, sum)
		}

		for _, condition := range m.object.Status.Conditions {
			if condition.Type != clusterv1.MachineHealthCheckSucceededCondition && len(condition.Message) > maxMachineMessage {
				t.Errorf("Machine %s, %s: %d bytes", m.object.Name, condition.Type, len(condition.Message))
			}
		}
	}

	// Check the control plane's plan and conditions.
	seen.secretsErr = &clustersecrets.FaultError{Reason: "Invalid", Err: errors.New(long)}
	setStatus(t.Context(), seen, controlplane.Decision{Action: controlplane.Wait{}, Reason: "X", Message: long}, errors.New("fault "+long))

	if message := seen.controlPlane.Status.Plan.Message; message == "" || int64(utf8.RuneCountInString(message)) > *planLimit {
		t.Errorf("plan: %d characters, want at most %d", utf8.RuneCountInString(message), *planLimit)
	}

	for _, condition := range seen.controlPlane.Status.Conditions {
		if n := utf8.RuneCountInString(condition.Message); int64(n) > *conditionLimit || n > maxMessage {
			t.Errorf("%s: %d characters, want at most %d", condition.Type, n, *conditionLimit)
		}
	}
}
