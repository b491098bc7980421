// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/remedy"
	"github.com/maesh-dev/ichor/internal/cli/load/input"
	"github.com/maesh-dev/ichor/internal/cli/upstate/consent"
	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
)

// Users of up have a folder instead of a management cluster, so every command that a message suggests must accept
// --dir. The test finds those commands by searching the source for prose.Command. Commands that write must also carry
// writesAnnotation.
func TestEveryCommandSuggestedInAMessageHasTheDirFlag(t *testing.T) {
	g := NewWithT(t)
	root := NewCommand("clusterctl-ichor", "", genericiooptions.IOStreams{Out: io.Discard, ErrOut: io.Discard})
	call := regexp.MustCompile(`prose\.Command\(("(?:etcd|maintenance)", "[^"]+"|"[^"]+")`)

	var named []string

	for _, pattern := range []string{"*.go", "../*/*/*.go", "../*/*/*/*.go"} {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			source, err := os.ReadFile(file)
			g.Expect(err).NotTo(HaveOccurred())

			for _, match := range call.FindAllSubmatch(source, -1) {
				named = append(named, strings.NewReplacer(`"`, "", ",", "").Replace(string(match[1])))
			}
		}
	}

	g.Expect(named).To(ContainElements("retry", "abort", "accept", "enable-operations", "replace", "etcd snapshot", "etcd restore"))

	for _, name := range named {
		command, _, err := root.Find(strings.Fields(name))
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(command.Flag("dir")).NotTo(BeNil(), name)

		// A plan and a snapshot only read, and a restore starts the managers, which serve the webhooks.
		if name != "plan" && !strings.HasPrefix(name, "etcd ") {
			g.Expect(command.Annotations).To(HaveKey(writesAnnotation), name)
		}
	}
}

// rotate-ca normally writes a request to the cluster, which needs the managers' webhooks. With --list-pods it only
// reads, so it must not count as a writing command.
func TestListingPodsStoresNoRequest(t *testing.T) {
	for flag, want := range map[string]bool{"--kubernetes": true, "--list-pods": false} {
		t.Run(flag, func(t *testing.T) {
			g := NewWithT(t)

			command, _, err := NewCommand("clusterctl-ichor", "", genericiooptions.IOStreams{}).Find([]string{"rotate-ca"})
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(command.ParseFlags([]string{flag})).To(Succeed())
			g.Expect(storesRequest(command)).To(Equal(want), flag)
		})
	}
}

// The read-only command ui holds the folder's state. Its API server has no webhooks and would reject a write, so retry
// must not use its kubeconfig, and must name ui as the obstacle.
func TestWriteCommandReportsWhichCommandHoldsTheStateLock(t *testing.T) {
	const cluster = `apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name: lab}
`

	t.Chdir(t.TempDir())
	t.Setenv("XDG_STATE_HOME", t.TempDir())

	g := NewWithT(t)
	state, err := local.Find(&clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: "lab"}}, "")
	g.Expect(errors.Join(err, os.WriteFile("cluster.yaml", []byte(cluster), 0o600), state.Lock("ui"))).To(Succeed())

	defer state.Unlock()

	state.Created = true
	g.Expect(errors.Join(state.Save(), state.Write(local.ManagementKubeconfigFile, []byte("unusable")))).To(Succeed())

	_, errOut := exits(g, ExitUsage, "retry", "--dir", ".")
	g.Expect(errOut).To(ContainSubstring("is in use by 'ui'"))
}

// The remedy commands accept a host's name or its Machine's. Both Machines start with a failed and a running operation,
// and a command must affect only its target.
func TestRemedyCommandsAnnotateOrDeleteTheirTargets(t *testing.T) {
	g := NewWithT(t)
	ctx := t.Context()
	machine := func(host, role string) *clusterv1.Machine {
		m := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{
			Name: "on-" + host, Labels: map[string]string{clusterv1.ClusterNameLabel: "lab", infrastructurev1.HostLabel: host, role: ""},
			Annotations:     map[string]string{controlplanev1.OperationFailedAnnotation: "{}", controlplanev1.OperationAnnotation: "{}"},
			OwnerReferences: []metav1.OwnerReference{{Controller: new(true)}},
		}}
		m.Spec.Bootstrap.ConfigRef = clusterv1.ContractVersionedObjectReference{APIGroup: bootstrapv1.GroupVersion.Group, Kind: "TalosConfig"}
		m.Status.NodeRef.Name = host

		return m
	}

	cp := machine("cp", clusterv1.MachineControlPlaneLabel)
	worker := machine("worker", "worker")
	cluster := &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "lab"}}
	tcp := &controlplanev1.TalosControlPlane{ObjectMeta: metav1.ObjectMeta{Name: "cp"}}
	cluster.Spec.ControlPlaneRef.Name = tcp.Name
	c := fake.NewClientBuilder().WithScheme(input.NewScheme()).WithObjects(cp, worker, cluster, tcp).Build()

	var answer error

	target := &remedy.Cluster{Client: c, Cluster: cluster, ControlPlane: tcp, Confirm: func(context.Context, consent.Set) error { return answer }}
	run := func(name, argument string) error {
		i := slices.IndexFunc(remedyCommands, func(r remedyCommand) bool { return strings.HasPrefix(r.use, name) })

		request := remedyCommands[i].run
		if bind := remedyCommands[i].bind; bind != nil {
			request, _ = bind(&cobra.Command{})
		}

		_, err := request(target, ctx, argument)

		return err
	}
	get := func(object client.Object) error { return c.Get(ctx, client.ObjectKeyFromObject(object), object) }

	// retry, abort and reboot edit the worker's TalosNode. enable-operations and rotate-ca edit the control plane's.
	g.Expect(errors.Join(run("retry", "worker"), run("abort", "worker"), run("reboot", "on-worker"),
		run("enable", ""), run("rotate-ca", ""), get(worker), get(cp), get(tcp))).To(Succeed())

	nodes := &controlplanev1.TalosNodeList{}
	set := Not(BeEmpty())

	g.Expect(c.List(ctx, nodes)).To(Succeed())
	g.Expect(nodes.Items).To(ConsistOf(And(HaveField("Name", worker.Name), HaveField("Spec.Retry", set), HaveField("Spec.Abort", set), HaveField("Spec.Reboot", set))))
	g.Expect(worker.Annotations).To(And(HaveLen(2), Equal(cp.Annotations)))
	g.Expect(tcp.Spec.Rotate.TalosCA).To(set)
	g.Expect(tcp.NodeOperationsEnabled()).To(BeTrue())

	// An unknown name is rejected, and so is replacing the only control-plane node.
	g.Expect(run("reboot", "typo")).To(MatchError(ContainSubstring("choose one of cp, worker")))
	g.Expect(run("replace", "cp")).To(MatchError(ContainSubstring("only copy of etcd")))

	// replace deletes the Machine, and delete the Cluster, only if the user confirms.
	for name, deleted := range map[string]client.Object{"replace": worker, "delete": cluster} {
		answer = errors.New("declined")
		g.Expect(run(name, "worker")).To(MatchError(answer))
		g.Expect(get(deleted)).To(Succeed())

		answer = nil
		g.Expect(run(name, "worker")).To(Succeed())
		g.Expect(get(deleted)).To(MatchError(ContainSubstring("not found")))
	}
}

// The only control-plane Machine has no nodeRef, but it may still have joined. The replace command therefore lists the
// Nodes, and is rejected (the map's value) if one has the Machine's name.
func TestOnlyControlPlaneNodeIsNotReplacedEvenIfItIsNotLinked(t *testing.T) {
	for nodeName, rejected := range map[string]bool{"cp": true, "other": false} {
		t.Run(nodeName, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				_, _ = io.WriteString(w, `{"items": [{"metadata": {"name": "`+nodeName+`"}}]}`)
			}))
			t.Cleanup(server.Close)

			kubeconfig := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "lab-kubeconfig"}, Data: map[string][]byte{
				"value": []byte("{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: '" + server.URL + "'}}]}"),
			}}
			machine := &clusterv1.Machine{Spec: clusterv1.MachineSpec{ClusterName: "lab"}, ObjectMeta: metav1.ObjectMeta{
				Name: "cp", Labels: map[string]string{clusterv1.ClusterNameLabel: "lab", clusterv1.MachineControlPlaneLabel: ""},
				OwnerReferences: []metav1.OwnerReference{{Controller: new(true)}},
			}}
			target := &remedy.Cluster{
				Client:  fake.NewClientBuilder().WithScheme(input.NewScheme()).WithObjects(machine, kubeconfig).Build(),
				Cluster: &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "lab"}}, Confirm: func(context.Context, consent.Set) error { return nil },
			}

			_, err := target.Replace(t.Context(), "cp")
			NewWithT(t).Expect(err != nil).To(Equal(rejected), "Node %s: %v", nodeName, err)
		})
	}
}
