// SPDX-License-Identifier: Apache-2.0

package nodeoperations

import (
	"context"

	"k8s.io/client-go/kubernetes"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/adapter/workload"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
	"github.com/maesh-dev/ichor/internal/core/nodeops/steps"
)

// observeHooks reads the Jobs of the record's hooks. Until the record has hooks, it checks the templates of the settings.
func (o *operation) observeHooks(ctx context.Context) {
	record := &o.State.Record

	if !record.Hooks.Open() {
		if err := o.checkTemplates(ctx); err != nil {
			o.TemplateProblem = err.Error()
		}

		return
	}

	clientset, err := o.clientset(ctx)
	o.Jobs = map[nodeops.Hook]nodeops.Job{}

	for _, hook := range []nodeops.Hook{nodeops.HookBeforeDrain, nodeops.HookAfterReboot} {
		switch job := o.hookJob(clientset, hook); {
		case !job.Template.IsDefined():
		case err != nil:
			o.Jobs[hook] = nodeops.Job{Name: job.Template.Namespace + "/" + job.Name, Detail: err.Error()}
		default:
			o.Jobs[hook] = job.Observe(ctx, record.Stuck)
		}
	}
}

func (o *operation) checkTemplates(ctx context.Context) error {
	clientset, err := o.clientset(ctx)
	if err != nil {
		return err
	}

	for _, ref := range []controlplanev1.CronJobReference{o.Settings.Hooks.BeforeDrain, o.Settings.Hooks.AfterReboot} {
		if !ref.IsDefined() {
			continue
		}

		if _, err := workload.HookTemplate(ctx, clientset, ref); err != nil {
			return err
		}
	}

	return nil
}

func (o *operation) hookJob(clientset kubernetes.Interface, hook nodeops.Hook) workload.HookJob {
	record := &o.State.Record

	return workload.HookJob{Client: clientset, Hook: hook, Template: record.Hooks.Template(hook), Name: record.JobName(o.machine.Name, hook)}
}

// changeJob performs StartHook or StopHook.
func (o *operation) changeJob(ctx context.Context, action steps.Action) error {
	clientset, err := o.clientset(ctx)
	if err != nil {
		return err
	}

	if start, starts := action.(steps.StartHook); starts {
		return o.hookJob(clientset, start.Hook).Start(ctx, o.nodeName(o.machine), o.State.Record.Hooks.Kind)
	}

	return o.hookJob(clientset, nodeops.HookBeforeDrain).Stop(ctx)
}
