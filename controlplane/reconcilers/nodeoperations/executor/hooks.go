// SPDX-License-Identifier: Apache-2.0

package executor

import (
	"context"

	"k8s.io/client-go/kubernetes"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// hookRunner starts and reads the Jobs of the reboot hooks.
type hookRunner struct{ *operation }

// observeHooks reads the Jobs of the reboot hooks. Before the first hook starts, it checks the CronJobs that are their templates instead.
func (o hookRunner) observeHooks(ctx context.Context) {
	record := &o.facts.State.Record

	if !record.Hooks.Open() {
		if err := o.checkTemplates(ctx); err != nil {
			o.facts.TemplateProblem = err.Error()
		}

		return
	}

	clientset, err := o.scope.Clientset(ctx)
	o.facts.Jobs = map[nodeops.Hook]nodeops.Job{}

	for _, hook := range []nodeops.Hook{nodeops.HookBeforeDrain, nodeops.HookAfterReboot} {
		switch job := o.hookJob(clientset, hook); {
		case !job.Template.IsDefined(): // this hook is not set
		case err != nil:
			o.facts.Jobs[hook] = nodeops.Job{Name: job.Template.Namespace + "/" + job.Name, Detail: err.Error()}
		default:
			o.facts.Jobs[hook] = job.Observe(ctx, record.Stuck)
		}
	}
}

func (o hookRunner) checkTemplates(ctx context.Context) error {
	clientset, err := o.scope.Clientset(ctx)
	if err != nil {
		return err
	}

	for _, ref := range []controlplanev1.CronJobReference{o.facts.Settings.Hooks.BeforeDrain, o.facts.Settings.Hooks.AfterReboot} {
		if !ref.IsDefined() {
			continue
		}

		if _, err := workload.HookTemplate(ctx, clientset, ref); err != nil {
			return err
		}
	}

	return nil
}

func (o hookRunner) hookJob(clientset kubernetes.Interface, hook nodeops.Hook) workload.HookJob {
	record := &o.facts.State.Record

	return workload.HookJob{Client: clientset, Hook: hook, Template: record.Hooks.Template(hook), Name: record.JobName(o.machine.Name, hook)}
}

// changeJob starts a hook's Job for StartHook. For StopHook, it stops the before-drain Job.
func (o hookRunner) changeJob(ctx context.Context, action steps.Action) error {
	clientset, err := o.scope.Clientset(ctx)
	if err != nil {
		return err
	}

	if start, starts := action.(steps.StartHook); starts {
		return o.hookJob(clientset, start.Hook).Start(ctx, o.nodeName(), o.facts.State.Record.Hooks.Kind)
	}

	return o.hookJob(clientset, nodeops.HookBeforeDrain).Stop(ctx)
}
