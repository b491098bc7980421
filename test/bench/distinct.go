// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

const (
	// The larger cluster has distinctGrowth times the hosts of the smaller one.
	distinctGrowth    = 10
	maxDistinctGrowth = 12

	fewPatches  = 5
	manyPatches = 500

	// maxCompareRatio limits diff and a preview to a multiple of timeMachinery, and maxPatchesRatio validate with
	// manyPatches to a multiple of validate with fewPatches.
	maxCompareRatio = 5
	maxPatchesRatio = 8
)

// distinctTimes are the wall-clock times for one number of hosts.
type distinctTimes struct {
	hosts int

	machinery, diff, preview  time.Duration
	validateFew, validateMany time.Duration
}

// measureDistinct times diff, a preview in the web view and validate for hosts that each have their own config.
func measureDistinct(ctx context.Context, s sizes) ([]result, error) {
	program, remove, err := temporaryCLI(ctx)
	if err != nil {
		return nil, err
	}
	defer remove()

	small, err := timeDistinct(ctx, program, s.fleet/distinctGrowth)
	if err != nil {
		return nil, err
	}

	large, err := timeDistinct(ctx, program, s.fleet)
	if err != nil {
		return nil, err
	}

	growth := fmt.Sprintf("%d hosts, against %d", large.hosts, small.hosts)

	return append(append(small.results(), large.results()...),
		timeRatio("diff of "+growth, large.diff, small.diff, maxDistinctGrowth),
		timeRatio("preview for "+growth, large.preview, small.preview, maxDistinctGrowth),
		timeRatio(fmt.Sprintf("validate %d patches on %s", manyPatches, growth), large.validateMany, small.validateMany, maxDistinctGrowth),
	), nil
}

func (t distinctTimes) results() []result {
	return []result{
		timeRatio(fmt.Sprintf("diff of %d hosts, against bare machinery", t.hosts), t.diff, t.machinery, maxCompareRatio),
		timeRatio(fmt.Sprintf("preview for %d hosts, against bare machinery", t.hosts), t.preview, t.machinery, maxCompareRatio),
		timeRatio(fmt.Sprintf("validate %d patches on %d hosts, against %d patches", manyPatches, t.hosts, fewPatches), t.validateMany, t.validateFew, maxPatchesRatio),
	}
}

func timeDistinct(ctx context.Context, program string, hosts int) (distinctTimes, error) {
	progress("comparing and validating %d hosts", hosts)

	folder := filepath.Dir(program)
	few := filepath.Join(folder, "few.yaml")
	many := filepath.Join(folder, "many.yaml")
	trial := filepath.Join(folder, "trial.yaml")

	configs, err := customizedConfigs(hosts)
	if err := errors.Join(err,
		os.WriteFile(few, []byte(distinctHosts{hosts, fewPatches}.manifests()), 0o600),
		os.WriteFile(many, []byte(distinctHosts{hosts, manyPatches}.manifests()), 0o600),
		os.WriteFile(trial, []byte(clusterPatch("trial", "{kind: KernelModuleConfig, kernelModuleConfig: {name: nvme_tcp}}")), 0o600),
	); err != nil {
		return distinctTimes{}, err
	}

	var errs []error

	record := func(took time.Duration, err error) time.Duration {
		errs = append(errs, err)

		return took
	}

	allChange := fmt.Sprintf("%d of %[1]d change", hosts)
	allValid := fmt.Sprintf("; %d machine configs valid", hosts)

	measured := distinctTimes{
		hosts:        hosts,
		machinery:    record(timeMachinery(configs)),
		diff:         record(timeCommand(exec.CommandContext(ctx, program, "diff", "--from", few, "-f", few, "-f", trial), allChange)),
		preview:      record(timePreview(ctx, program, few, hosts)),
		validateFew:  record(timeCommand(exec.CommandContext(ctx, program, "validate", "-f", few), allValid)),
		validateMany: record(timeCommand(exec.CommandContext(ctx, program, "validate", "-f", many), allValid)),
	}

	return measured, errors.Join(errs...)
}

// timeCommand runs a command, whose output must contain want.
func timeCommand(command *exec.Cmd, want string) (time.Duration, error) {
	command.Env = withDefaultGC(os.Environ())

	begin := time.Now()
	output, err := command.CombinedOutput()
	took := time.Since(begin)

	if err != nil || !strings.Contains(string(output), want) {
		return 0, errors.Join(err, fmt.Errorf("%s did not print %q: %.500s", command.Args[1], want, output))
	}

	return took, nil
}

// timePreview times the first preview of a ui command that has loaded a file.
func timePreview(ctx context.Context, program, file string, hosts int) (took time.Duration, err error) {
	p := &uiProcess{fleet: &uiFleet{nodes: hosts}}
	defer func() { err = errors.Join(err, p.stop()) }()

	if err := p.launch(ctx, program, "-f", file); err != nil {
		return 0, err
	}

	if err := p.warm(ctx, uiPage{path: "CLUSTER/try?kind=Config", panel: "change", want: "kubelet"}); err != nil {
		return 0, err
	}

	return p.request(previewPage)
}
