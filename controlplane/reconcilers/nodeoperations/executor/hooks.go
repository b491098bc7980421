// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"context"

	"k8s.io/client-go/kubernetes"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/controller/nodeoperations/scope"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// readHooks reads the Jobs of the reboot hooks. Before the first hook starts, it instead checks that the CronJobs from
// which they are created are usable. It reports errors in the returned facts.
func readHooks(ctx context.Context, s *scope.Scope, machine string, record *nodeops.Record, hooks controlplanev1.RebootHooks) steps.HookFacts {
	clientset, err := s.Clientset(ctx)

	if !record.Hooks.InProgress() {
		for _, ref := range []controlplanev1.CronJobReference{hooks.BeforeDrain, hooks.AfterReboot} {
			if err == nil && ref.IsDefined() {
				_, err = workload.HookTemplate(ctx, clientset, ref)
			}
		}

		if err != nil {
			return steps.HookFacts{TemplateProblem: err.Error()}
		}

		return steps.HookFacts{}
	}

	jobs := map[nodeops.Hook]nodeops.Job{}

	for _, hook := range []nodeops.Hook{nodeops.HookBeforeDrain, nodeops.HookAfterReboot} {
		switch job := hookJob(clientset, machine, record, hook); {
		case !job.Template.IsDefined(): // this hook is not set
		case err != nil: // there is no client
			jobs[hook] = nodeops.Job{Name: job.Template.Namespace + "/" + job.Name, Detail: err.Error()}
		default:
			jobs[hook] = job.Observe(ctx, record.Stuck) // once stuck, it also describes a running Job's Pod
		}
	}

	return steps.HookFacts{Jobs: jobs}
}

func hookJob(clientset kubernetes.Interface, machine string, record *nodeops.Record, hook nodeops.Hook) workload.HookJob {
	return workload.HookJob{Client: clientset, Hook: hook, Template: record.Hooks.Template(hook), Name: record.JobName(machine, hook)}
}

// changeHookJob starts a hook's Job for StartHook. For StopHook, it stops the before-drain Job.
func changeHookJob(ctx context.Context, s *scope.Scope, machine *clusterv1.Machine, record *nodeops.Record, action steps.Action) error {
	clientset, err := s.Clientset(ctx)
	if err != nil {
		return err
	}

	if start, starts := action.(steps.StartHook); starts {
		return hookJob(clientset, machine.Name, record, start.Hook).Start(ctx, s.NodeName(machine), record.Hooks.Kind)
	}

	return hookJob(clientset, machine.Name, record, nodeops.HookBeforeDrain).Stop(ctx)
}
