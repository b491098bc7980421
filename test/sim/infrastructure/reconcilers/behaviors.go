// SPDX-License-Identifier: Apache-2.0

package reconcilers

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/tools/clientcmd"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util/kubeconfig"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	infrav1 "github.com/maesh-dev/ichor/test/sim/infrastructure/api/v1alpha1"
	"github.com/maesh-dev/ichor/test/sim/infrastructure/machines"
)

// This file has the behaviors of real providers that a SimMachine can select. Its API cites the source of each.

// agentDelay is how long after a boot a guest agent first reports.
const agentDelay = 10 * time.Second

// guestAddresses returns what the guest agent reports. The virtual IP is taken to be the cluster's endpoint.
func guestAddresses(cluster *clusterv1.Cluster, object *infrav1.SimMachine, machine *machines.Machine) (all []clusterv1.MachineAddress) {
	if machine.Uptime() < agentDelay || object.Spec.Faults.NoAddress {
		return nil
	}

	if machine.Node.HoldsVIP() {
		all = append(all, clusterv1.MachineAddress{Type: clusterv1.MachineExternalIP, Address: cluster.Spec.ControlPlaneEndpoint.Host})
	}

	return append(all, clusterv1.MachineAddress{Type: clusterv1.MachineExternalIP, Address: machine.Node.Address()})
}

// userData returns the result of bootstrapData as the platform would pass it to the machine.
func (r simMachines) userData(ctx context.Context, cluster *clusterv1.Cluster, owner *clusterv1.Machine, object *infrav1.SimMachine) ([]byte, missingData, error) {
	data, missing, err := r.bootstrapData(ctx, cluster, owner.Namespace, owner.Spec.Bootstrap)

	if limit := int(object.Spec.MaxUserDataBytes); limit > 0 && len(data) > limit {
		message := fmt.Sprintf("the user data has %d bytes, but the limit is %d", len(data), limit)

		return nil, missingData{infrav1.BootstrapDataUnusableReason, message}, errors.New(message)
	}

	if data != nil && object.Spec.ProviderIDSource == infrav1.ProviderIDSourcePlaceholder {
		data = bytes.ReplaceAll(data, []byte("PROVIDER_ID"), []byte(idOf(object)))
	}

	return data, missing, err
}

func (r simMachines) labelHypervisor(ctx context.Context, owner *clusterv1.Machine, object *infrav1.SimMachine) error {
	if object.Spec.Hypervisor == "" || owner.Labels[infrav1.HypervisorLabel] == object.Spec.Hypervisor {
		return nil
	}

	labeled := owner.DeepCopy()
	metav1.SetMetaDataLabel(&labeled.ObjectMeta, infrav1.HypervisorLabel, object.Spec.Hypervisor)

	return r.client.Patch(ctx, labeled, client.MergeFrom(owner))
}

func awaitsPodNetwork(spec infrav1.SimMachineSpec, machine *machines.Machine) bool {
	return spec.ProviderIDSource == infrav1.ProviderIDSourceDeployment && !machine.Initialized.Load()
}

// runCloudController initializes the machine's Node if there is a pod network. The next poll retries a failure.
func (r simMachines) runCloudController(ctx context.Context, cluster *clusterv1.Cluster, object *infrav1.SimMachine, machine *machines.Machine) {
	if !awaitsPodNetwork(object.Spec, machine) || !machine.Node.Registered() {
		return
	}

	core, err := r.workload(ctx, client.ObjectKeyFromObject(cluster))
	if err == nil {
		_, err = core.ConfigMaps(metav1.NamespaceSystem).Get(ctx, "kube-flannel-cfg", metav1.GetOptions{})
	}

	if err == nil {
		err = updateNode(ctx, core, object.Name, func(spec *corev1.NodeSpec) {
			spec.ProviderID = idOf(object)
			removeTaint(spec, "node.cloudprovider.kubernetes.io/uninitialized")
		})
	}

	machine.Initialized.Store(err == nil)
	ctrl.LoggerFrom(ctx).V(4).Info("Tried to initialize the Node", "err", err)
}

// workload returns a client of a workload cluster.
func (p *provider) workload(ctx context.Context, cluster client.ObjectKey) (*coreclient.CoreV1Client, error) {
	content, err := kubeconfig.FromSecret(ctx, p.secrets, cluster)
	if err != nil {
		return nil, err
	}

	config, err := clientcmd.RESTConfigFromKubeConfig(content)
	if err != nil {
		return nil, err
	}

	config.Timeout = 10 * time.Second

	return coreclient.NewForConfig(config)
}

func updateNode(ctx context.Context, core *coreclient.CoreV1Client, name string, change func(*corev1.NodeSpec)) error {
	node, err := core.Nodes().Get(ctx, name, metav1.GetOptions{})
	if err == nil {
		change(&node.Spec)
		_, err = core.Nodes().Update(ctx, node, metav1.UpdateOptions{})
	}

	return err
}

func removeTaint(spec *corev1.NodeSpec, key string) {
	spec.Taints = slices.DeleteFunc(spec.Taints, func(taint corev1.Taint) bool { return taint.Key == key })
}
