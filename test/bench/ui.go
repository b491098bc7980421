// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/framework/webui"
)

const (
	// The larger cluster has uiGrowth times the nodes and volumes of the smaller one.
	uiGrowth = 10

	maxPageGrowth  = 12
	maxUIMegabytes = 300

	pageRounds  = 15
	warmTimeout = 10 * time.Minute
)

// uiPage is a page to request. want is text that appears once the page is complete. The placeholder FLEET stands for
// the number of nodes.
type uiPage struct {
	name, path, panel, want string
	form                    url.Values
}

var uiPages = []uiPage{
	{name: "Fleet", path: "/", panel: "hosts", want: "Provisioned FLEET"},
	{name: "Cluster", path: "CLUSTER", panel: "summary", want: "0 of FLEET"},
	{name: "Machine", path: "CLUSTER/machines/m-00005", panel: "config", want: "TalosConfigPatch p0"},
	{name: "Source", path: "CLUSTER/machines/m-00005/sources/TalosConfigPatch/p0", panel: "values", want: "In effect"},
	{name: "Storage", path: "CLUSTER/storage", panel: "verdicts", want: "Safe After eviction"},
	{name: "Try a change, largest form", path: "CLUSTER/try?kind=Config", panel: "change", want: "kubelet"},
	previewPage,
}

var previewPage = uiPage{
	name: "Try a change, preview", path: "CLUSTER/try", panel: "effects", want: "FLEET of FLEET machines change",
	form: url.Values{"name": {"trial"}, "layer": {"Cluster"}, "kind": {"KernelModuleConfig"}, "f/name": {"nvme_tcp"}},
}

// uiProcess is a running ui command and the cluster that it shows.
type uiProcess struct {
	*webui.Client

	command *exec.Cmd
	fleet   *uiFleet
}

// measureUI runs one ui command for a large cluster and one for a tenth of its size, and requests each page from both in turn.
func measureUI(ctx context.Context, s sizes) (results []result, err error) {
	folder, err := os.MkdirTemp("", "ichor-bench-")
	if err != nil {
		return nil, err
	}

	defer func() { _ = os.RemoveAll(folder) }()

	program := filepath.Join(folder, "clusterctl-ichor")
	if err := buildCLI(ctx, program); err != nil {
		return nil, err
	}

	var processes []*uiProcess

	for _, divisor := range []int{uiGrowth, 1} {
		p := &uiProcess{fleet: &uiFleet{nodes: s.fleet / divisor, volumes: s.volumes / divisor}}
		defer func() { err = errors.Join(err, p.stop()) }()

		if err := p.start(ctx, program); err != nil {
			return nil, err
		}

		processes = append(processes, p)
	}

	small, large := processes[0], processes[1]

	for _, page := range uiPages {
		measured, err := comparePage(ctx, page, small, large)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", page.name, err)
		}

		results = append(results, measured)
	}

	memory, err := scale.MemoryOf(large.command.Process.Pid)
	note := fmt.Sprintf("peak RSS with %d nodes and %d volumes", s.fleet, s.volumes)

	return append(results, limited("ui: memory", float64(memory.Peak)/1e6, mega, maxUIMegabytes, note)), err
}

func comparePage(ctx context.Context, page uiPage, small, large *uiProcess) (result, error) {
	progress("requesting %s", page.name)

	if err := errors.Join(small.warm(ctx, page), large.warm(ctx, page)); err != nil {
		return result{}, err
	}

	var few, many []time.Duration

	for range pageRounds {
		short, smallErr := small.request(page)
		long, largeErr := large.request(page)

		if err := errors.Join(smallErr, largeErr); err != nil {
			return result{}, err
		}

		few = append(few, short)
		many = append(many, long)
	}

	return limited("ui: "+page.name, float64(median(many))/float64(median(few)), times, maxPageGrowth,
		fmt.Sprintf("%v against %v; median of %d", median(many).Round(time.Millisecond/10), median(few).Round(time.Millisecond/10), pageRounds)), nil
}

func (p *uiProcess) start(ctx context.Context, program string) error {
	if err := p.fleet.start(ctx); err != nil {
		return err
	}

	return p.launch(ctx, program, "--kubeconfig", p.fleet.KubeconfigPath())
}

// launch runs the ui command with the flags that name its source, and signs in.
func (p *uiProcess) launch(ctx context.Context, program string, source ...string) error {
	p.command = exec.CommandContext(ctx, program, append([]string{"ui", "-n", uiNamespace}, source...)...)
	p.command.Env = withDefaultGC(os.Environ())
	p.command.Stderr = os.Stderr

	out, err := p.command.StdoutPipe()
	if err != nil {
		return err
	}

	if err := p.command.Start(); err != nil {
		return err
	}

	p.Client, err = webui.SignIn(out)

	return err
}

func (p *uiProcess) stop() (err error) {
	if p.command != nil && p.command.Process != nil {
		err = p.command.Process.Kill()
		_ = p.command.Wait() // It reports the signal.
	}

	if p.fleet.World != nil {
		err = errors.Join(err, p.fleet.Stop())
	}

	return err
}

// warm waits until the page has its data, and no panel is still loading.
func (p *uiProcess) warm(ctx context.Context, page uiPage) error {
	var incomplete error

	err := wait.PollUntilContextTimeout(ctx, time.Second, warmTimeout, true, func(context.Context) (bool, error) {
		_, incomplete = p.request(page)

		return incomplete == nil, nil
	})

	return errors.Join(err, incomplete)
}

// request returns the time until the whole response has arrived.
func (p *uiProcess) request(page uiPage) (time.Duration, error) {
	var (
		body webui.Page
		err  error
	)

	path := strings.Replace(page.path, "CLUSTER", "/clusters/"+uiNamespace+"/c", 1)
	begin := time.Now()

	if page.form != nil {
		body, err = p.Post(path, page.form)
	} else {
		body, err = p.Get(path)
	}

	took := time.Since(begin)

	want := strings.ReplaceAll(page.want, "FLEET", fmt.Sprint(p.fleet.nodes))
	if text := body.Panel(page.panel); err == nil && (!strings.Contains(text, want) || slices.Contains(body.Values("data-notice"), "Loading")) {
		err = fmt.Errorf("the page is loading or lacks %q: %.500s", want, text)
	}

	return took, err
}
