// SPDX-License-Identifier: Apache-2.0

package analysis

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	runtimev1 "sigs.k8s.io/cluster-api/api/runtime/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// ExtensionWarning names the MachineDeployments that an upgrade would replace only because the runtime extension does
// not serve them, or returns "". The manager cannot check this: it may not read ExtensionConfigs or Namespaces.
func ExtensionWarning(ctx context.Context, c client.Reader, cluster *clusterv1.Cluster, tcp *controlplanev1.TalosControlPlane) string {
	const unknown = "Cannot check whether a Kubernetes upgrade would replace the workers: %v"

	machines, err := ListMachines(ctx, c, cluster)
	if err != nil {
		return fmt.Sprintf(unknown, err)
	}

	deployments := sets.New[string]()

	for i := range machines {
		if name := machines[i].Labels[clusterv1.MachineDeploymentNameLabel]; name != "" && !nodeops.SettingsFor(tcp, &machines[i]).Replace {
			deployments.Insert(name)
		}
	}

	if len(deployments) == 0 {
		return ""
	}

	configs := &runtimev1.ExtensionConfigList{}
	namespace := &corev1.Namespace{}
	if err := errors.Join(outsideNamespace(c.List(ctx, configs)), c.Get(ctx, client.ObjectKey{Name: cluster.Namespace}, namespace)); err != nil {
		return fmt.Sprintf(unknown, err)
	}

	gap := extensionGap(configs.Items, namespace)
	if gap == "" {
		return ""
	}

	all := &clusterv1.MachineDeploymentList{}
	if err := c.List(ctx, all, client.InNamespace(cluster.Namespace)); err != nil {
		return fmt.Sprintf(unknown, err)
	}

	for i := range all.Items {
		if followsControlPlane := all.Items[i].Spec.Template.Spec.Version == ""; followsControlPlane {
			deployments.Delete(all.Items[i].Name)
		}
	}

	if len(deployments) == 0 {
		return ""
	}

	return fmt.Sprintf("A Kubernetes upgrade would replace the Machines of MachineDeployment %s, or on hosts would wait, because %s", prose.Names(deployments.UnsortedList()), gap)
}

// extensionGap returns why Cluster API would call no in-place update hook in a namespace, with the remedy, or "".
func extensionGap(configs []runtimev1.ExtensionConfig, namespace *corev1.Namespace) string {
	gap := "Cluster API has discovered no runtime extension that updates them in place. To keep them, install Cluster API with " +
		"EXP_RUNTIME_SDK=true and EXP_IN_PLACE_UPDATES=true, and apply Ichor's ExtensionConfig"

	for _, config := range configs {
		if !slices.ContainsFunc(config.Status.Handlers, func(h runtimev1.ExtensionHandler) bool { return h.RequestHook.Hook == "UpdateMachine" }) {
			continue
		}

		if selector, err := metav1.LabelSelectorAsSelector(config.Spec.NamespaceSelector); err == nil && selector.Matches(labels.Set(namespace.Labels)) {
			return ""
		}

		gap = fmt.Sprintf("spec.namespaceSelector of ExtensionConfig %s does not select namespace %s. To keep them, label the namespace to match %s",
			config.Name, namespace.Name, metav1.FormatLabelSelector(config.Spec.NamespaceSelector))
	}

	return gap
}
