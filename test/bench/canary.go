// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"

	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/stage"
)

// runCanaries replaces the Job controller, kube-scheduler and the kubelets for the canary's pods, which all pass.
func (o *operations) runCanaries(ctx context.Context) (stop func() error, _ error) {
	workload, err := stage.Kubernetes(ctx, o.Client, o.key)
	if err != nil {
		return nil, err
	}

	elected := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "kube-scheduler"}}
	if err := workload.Create(ctx, elected); err != nil {
		return nil, err
	}

	running, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)

	go func() {
		var err error
		for err == nil && scale.Pause(running, clusterPoll) == nil {
			err = runJobs(ctx, workload)
		}

		ended <- err
	}()

	return func() error { cancel(); return <-ended }, nil
}

func runJobs(ctx context.Context, workload client.Client) error {
	jobs := &batchv1.JobList{}
	if err := workload.List(ctx, jobs); err != nil {
		return err
	}

	for i := range jobs.Items {
		if err := runJob(ctx, workload, &jobs.Items[i]); client.IgnoreAlreadyExists(err) != nil {
			return fmt.Errorf("run Job %s: %w", jobs.Items[i].Name, err)
		}
	}

	return nil
}

func runJob(ctx context.Context, workload client.Client, job *batchv1.Job) error {
	pod := &corev1.Pod{ObjectMeta: job.Spec.Template.ObjectMeta, Spec: job.Spec.Template.Spec}
	pod.Namespace = job.Namespace
	pod.Name = job.Name + "-1"
	pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(job, batchv1.SchemeGroupVersion.WithKind("Job"))}

	if affinity := pod.Spec.Affinity; affinity != nil {
		pod.Spec.NodeName = affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms[0].MatchFields[0].Values[0]
	}

	if err := workload.Create(ctx, pod); err != nil {
		return err
	}

	status := `{"status":{"phase":"Succeeded","containerStatuses":[{"state":{"terminated":{"message":"service=ok dns=ok peer=ok"}}}]}}`
	if serves := pod.Spec.Containers[0].Command[0] == "httpd"; serves {
		status = `{"status":{"phase":"Running","podIP":"10.244.0.2"}}`
	}

	return client.IgnoreNotFound(workload.Status().Patch(ctx, pod, mergePatch(status)))
}

// requirePassedCanary fails unless a node has passed the canary pod.
func (o *operations) requirePassedCanary(ctx context.Context) error {
	machines := &clusterv1.MachineList{}
	if err := o.Client.List(ctx, machines, client.InNamespace(o.key.Namespace)); err != nil {
		return err
	}

	for i := range machines.Items {
		if state, err := nodeops.StateOf(&machines.Items[i]); err != nil || state.History.Canary != "" {
			return err
		}
	}

	return errors.New("no node has passed the canary pod")
}
