// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/maesh-dev/ichor/test/framework/scale"
	"github.com/maesh-dev/ichor/test/tools"
)

const (
	// The larger dump has dumpGrowth times the volumes of the smaller one.
	dumpGrowth = 4

	maxDumpMegabytes = 500
	maxDumpTimeRatio = 1.25 * dumpGrowth

	memoryPoll = 10 * time.Millisecond
)

// cliCost is the cost of one run of the CLI.
type cliCost struct {
	name          string
	cpu           time.Duration
	peakMegabytes float64
}

// measureStorageDump runs the CLI on dumps of two sizes. It compares CPU time, which other processes affect less than
// elapsed time.
func measureStorageDump(ctx context.Context, s sizes) ([]result, error) {
	program, remove, err := temporaryCLI(ctx)
	if err != nil {
		return nil, err
	}
	defer remove()

	file := filepath.Join(filepath.Dir(program), "dump")

	small, err := checkDump(ctx, program, file, yamlDump, s.volumes/dumpGrowth)
	if err != nil {
		return nil, err
	}

	large, err := checkDump(ctx, program, file, yamlDump, s.volumes)
	if err != nil {
		return nil, err
	}

	asJSON, err := checkDump(ctx, program, file, jsonDump, s.volumes)
	if err != nil {
		return nil, err
	}

	return []result{
		large.memory(),
		limited(large.name+": time", float64(large.cpu)/float64(small.cpu), times, maxDumpTimeRatio,
			fmt.Sprintf("%v of CPU time against %v for 1/%d of the volumes", large.cpu, small.cpu, dumpGrowth)),
		asJSON.memory(),
	}, nil
}

func (c cliCost) memory() result {
	return limited(c.name+": memory", c.peakMegabytes, mega, maxDumpMegabytes, fmt.Sprintf("peak RSS; %v of CPU time", c.cpu))
}

// temporaryCLI builds the CLI in a new folder, which remove deletes.
func temporaryCLI(ctx context.Context) (program string, remove func(), err error) {
	folder, err := os.MkdirTemp("", "ichor-bench-")
	if err != nil {
		return "", nil, err
	}

	program = filepath.Join(folder, "clusterctl-ichor")
	remove = func() { _ = os.RemoveAll(folder) }

	if err := buildCLI(ctx, program); err != nil {
		remove()

		return "", nil, err
	}

	return program, remove, nil
}

func buildCLI(ctx context.Context, program string) error {
	root, err := tools.RepositoryRoot()
	if err != nil {
		return err
	}

	build := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-s", "-o", program, "./cmd/clusterctl-ichor")
	build.Dir = root

	if output, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build the CLI: %w\n%s", err, output)
	}

	return nil
}

func checkDump(ctx context.Context, program, file string, format dumpFormat, volumes int) (cliCost, error) {
	size, err := writeDump(file, format, volumes)
	if err != nil {
		return cliCost{}, err
	}

	var output bytes.Buffer

	command := exec.CommandContext(ctx, program, "storage", "check", "--node", storageNode(0), "--for", "reboot", "-f", file)
	command.Stdout = &output
	command.Stderr = &output

	cost, err := measureCLI(command, fmt.Sprintf("%s dump of %d volumes, %d MB", format.name, volumes, size/1e6))
	if err != nil {
		return cliCost{}, fmt.Errorf("storage check: %w\n%s", err, &output)
	}

	return cost, nil
}

func measureCLI(command *exec.Cmd, name string) (cliCost, error) {
	command.Env = withDefaultGC(os.Environ())

	peak, err := runForPeakMemory(command)
	if err != nil {
		return cliCost{}, err
	}

	cpu := command.ProcessState.UserTime() + command.ProcessState.SystemTime()

	return cliCost{name: name, cpu: cpu.Round(time.Millisecond), peakMegabytes: float64(peak) / 1e6}, nil
}

// withDefaultGC removes the settings of the garbage collector from an environment, because users run the CLI without any.
func withDefaultGC(environment []string) []string {
	return slices.DeleteFunc(environment, func(variable string) bool {
		return strings.HasPrefix(variable, "GOGC=") || strings.HasPrefix(variable, "GOMEMLIMIT=")
	})
}

// runForPeakMemory runs a command and returns its peak memory. It polls /proc, because the peak in a child process's
// rusage includes the memory of its parent.
func runForPeakMemory(command *exec.Cmd) (peak uint64, err error) {
	if err := command.Start(); err != nil {
		return 0, err
	}

	// Poll until reading the memory fails, which means that the process has exited.
	for poll := time.Tick(memoryPoll); ; <-poll {
		memory, err := scale.MemoryOf(command.Process.Pid)
		if err != nil && peak == 0 {
			return 0, errors.Join(err, command.Wait())
		}

		if err != nil {
			return peak, command.Wait()
		}

		peak = memory.Peak
	}
}
