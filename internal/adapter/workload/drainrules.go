// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// DrainRules are the MachineDrainRules that apply to one Machine, sorted by name. The first one that selects a pod decides.
type DrainRules []drainRule

type drainRule struct {
	pods      selectorPairs
	treatment treatment
}

// treatment is what a drain does with a pod. Pods with a lower order go first.
type treatment struct {
	behavior clusterv1.MachineDrainRuleDrainBehavior
	order    int32
}

const (
	evict         = clusterv1.MachineDrainRuleDrainBehaviorDrain
	skip          = clusterv1.MachineDrainRuleDrainBehaviorSkip
	waitCompleted = clusterv1.MachineDrainRuleDrainBehaviorWaitCompleted
)

// ReadDrainRules returns the rules for a Machine. As in Cluster API, an invalid rule anywhere in the namespace is an error.
func ReadDrainRules(ctx context.Context, management client.Reader, cluster *clusterv1.Cluster, machine *clusterv1.Machine) (DrainRules, error) {
	list := &clusterv1.MachineDrainRuleList{}
	if err := management.List(ctx, list, client.InNamespace(machine.Namespace)); err != nil {
		return nil, fmt.Errorf("failed to list the MachineDrainRules of namespace %s: %w", machine.Namespace, err)
	}

	slices.SortFunc(list.Items, func(a, b clusterv1.MachineDrainRule) int { return strings.Compare(a.Name, b.Name) })

	var rules DrainRules

	for i := range list.Items {
		machines, rule, err := parseDrainRule(&list.Items[i].Spec)
		if err != nil {
			return nil, fmt.Errorf("correct or delete MachineDrainRule %s: %w", list.Items[i].Name, err)
		}

		if machines.matches(machine.Labels, cluster.Labels) {
			rules = append(rules, rule)
		}
	}

	return rules, nil
}

func parseDrainRule(spec *clusterv1.MachineDrainRuleSpec) (machines selectorPairs, rule drainRule, err error) {
	for i, each := range spec.Machines {
		if err := machines.add(each.Selector, each.ClusterSelector); err != nil {
			return nil, rule, fmt.Errorf("spec.machines[%d] is invalid: %w", i, err)
		}
	}

	for i, each := range spec.Pods {
		if err := rule.pods.add(each.Selector, each.NamespaceSelector); err != nil {
			return nil, rule, fmt.Errorf("spec.pods[%d] is invalid: %w", i, err)
		}
	}

	switch rule.treatment.behavior = spec.Drain.Behavior; spec.Drain.Behavior {
	case evict:
		rule.treatment.order = ptr.Deref(spec.Drain.Order, 0)
	case skip, waitCompleted:
	default:
		return nil, rule, fmt.Errorf("spec.drain.behavior %q is unknown", spec.Drain.Behavior)
	}

	return machines, rule, nil
}

// treatmentOf returns how to drain a pod: as its drain label specifies, or else as the first matching rule does.
// namespace holds the labels of the pod's Namespace.
func (r DrainRules) treatmentOf(pod *corev1.Pod, namespace labels.Set) treatment {
	switch strings.ToLower(pod.Labels[clusterv1.PodDrainLabel]) {
	case "skip":
		return treatment{behavior: skip}
	case "wait-completed", "waitcompleted":
		return treatment{behavior: waitCompleted}
	}

	for _, rule := range r {
		if rule.pods.matches(pod.Labels, namespace) {
			return rule.treatment
		}
	}

	return treatment{behavior: evict}
}

func (r DrainRules) selectNamespaces() bool {
	return slices.ContainsFunc(r, func(rule drainRule) bool {
		return slices.ContainsFunc(rule.pods, func(pair selectorPair) bool { return !pair.parent.Empty() })
	})
}

// selectorPair selects objects by their own labels and by those of their parent: a pod's Namespace, or a Machine's Cluster.
type selectorPair struct{ object, parent labels.Selector }

// selectorPairs are alternatives. An empty list selects everything.
type selectorPairs []selectorPair

// add appends a pair. A missing selector selects everything.
func (s *selectorPairs) add(object, parent *metav1.LabelSelector) error {
	objectSelector, objectErr := metav1.LabelSelectorAsSelector(new(ptr.Deref(object, metav1.LabelSelector{})))
	parentSelector, parentErr := metav1.LabelSelectorAsSelector(new(ptr.Deref(parent, metav1.LabelSelector{})))
	*s = append(*s, selectorPair{objectSelector, parentSelector})

	return errors.Join(objectErr, parentErr)
}

func (s selectorPairs) matches(object, parent labels.Set) bool {
	return len(s) == 0 || slices.ContainsFunc(s, func(pair selectorPair) bool { return pair.object.Matches(object) && pair.parent.Matches(parent) })
}
