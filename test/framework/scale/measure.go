// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"k8s.io/client-go/discovery"

	"github.com/maesh-dev/ichor/test/framework/harness"
	"github.com/maesh-dev/ichor/test/framework/installation"
	"github.com/maesh-dev/ichor/test/tools"
)

// Memory is a process's memory usage in bytes, as reported by the kernel.
type Memory struct {
	// Resident is the current RSS, and Peak is its high-water mark.
	Resident, Peak uint64

	// Program is the part of the RSS that is backed by the executable file, which the kernel can reclaim at any time.
	Program uint64
}

// Own returns the resident memory that is not file-backed.
func (m Memory) Own() uint64 { return m.Resident - m.Program }

// MemoryOf reads the memory of a process. It needs Linux.
func MemoryOf(pid int) (Memory, error) {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return Memory{}, err
	}

	memory := Memory{}

	for name, value := range map[string]*uint64{"VmRSS:": &memory.Resident, "VmHWM:": &memory.Peak, "RssFile:": &memory.Program} {
		if *value, err = kilobytes(status, name); err != nil {
			return Memory{}, fmt.Errorf("memory of process %d: %w", pid, err)
		}
	}

	return memory, nil
}

func kilobytes(status []byte, name string) (uint64, error) {
	for line := range bytes.Lines(status) {
		fields := strings.Fields(string(line))
		if len(fields) == 3 && fields[0] == name {
			n, err := strconv.ParseUint(fields[1], 10, 64)

			return n << 10, err
		}
	}

	return 0, fmt.Errorf("no %s", name)
}

// ProcessorTime returns a process's CPU time. It needs Linux.
func ProcessorTime(pid int) (time.Duration, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}

	// The parenthesized command name may contain spaces. utime and stime are the 12th and 13th fields after it.
	_, rest, _ := strings.Cut(string(stat), ") ")

	fields := strings.Fields(rest)
	if len(fields) < kernelTime+1 {
		return 0, fmt.Errorf("processor time of process %d: too few fields", pid)
	}

	ticks := int64(0)

	for _, field := range fields[kernelTime-1 : kernelTime+1] {
		n, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return 0, fmt.Errorf("processor time of process %d: %w", pid, err)
		}

		ticks += n
	}

	return time.Duration(ticks) * tick, nil
}

const (
	// kernelTime is the index of the stime field in /proc/PID/stat, counted from the first field after the command name.
	kernelTime = 12

	// tick is the unit of utime and stime, which is fixed on Linux.
	tick = 10 * time.Millisecond
)

// SettledMemory forces garbage collections in a manager, and returns its memory once that has not shrunk for the settling period.
func (w *World) SettledMemory(ctx context.Context, manager *harness.Provider, settling time.Duration) (Memory, error) {
	return Settled(ctx, manager.PID(), settling, func() error { return w.CollectGarbage(ctx, manager) })
}

// CollectGarbage forces a garbage collection in a manager. Requesting a heap profile is the only way to do that externally.
func (w *World) CollectGarbage(ctx context.Context, manager *harness.Provider) error {
	_, err := w.HeapProfile(ctx, manager)

	return err
}

// HeapProfile returns a manager's heap profile in pprof format.
func (w *World) HeapProfile(ctx context.Context, manager *harness.Provider) ([]byte, error) {
	return w.diagnostics.Get(ctx, manager, CollectPath)
}

// CollectPath runs a garbage collection and serves the heap profile.
const CollectPath = "/debug/pprof/heap?gc=1"

// SettledServerMemory is like SettledMemory, but for the API server.
func (w *World) SettledServerMemory(ctx context.Context, settling time.Duration) (Memory, error) {
	pid, err := w.PID(tools.KubeAPIServer)
	if err != nil {
		return Memory{}, err
	}

	return Settled(ctx, pid, settling, func() error { return w.CollectServerGarbage(ctx) })
}

// CollectServerGarbage forces a garbage collection in the API server.
func (w *World) CollectServerGarbage(ctx context.Context) error {
	server, err := discovery.NewDiscoveryClientForConfig(w.Config())
	if err != nil {
		return err
	}

	_, err = server.RESTClient().Get().RequestURI(CollectPath).DoRaw(ctx)

	return err
}

// Settled calls collect repeatedly to force garbage collections in a process. It returns the lowest memory usage seen,
// once the usage has stopped shrinking for the duration settling.
func Settled(ctx context.Context, pid int, settling time.Duration, collect func() error) (Memory, error) {
	var (
		least Memory
		since time.Time
	)

	for {
		if err := collect(); err != nil {
			return Memory{}, err
		}

		now, err := MemoryOf(pid)
		if err != nil {
			return Memory{}, err
		}

		// Ignore memory changes below 1%.
		if least.Resident == 0 || now.Resident < least.Resident-least.Resident/100 {
			least = now
			since = time.Now()
		}

		if time.Since(since) >= settling {
			return least, nil
		}

		if err = Pause(ctx, collectPause); err != nil {
			return Memory{}, err
		}
	}
}

// collectPause spaces out collections, so that profiling does not make the process appear busy.
const collectPause = 3 * time.Second

// Reconciles returns how many reconciles of each controller have ended, from the manager's metrics.
func (w *World) Reconciles(ctx context.Context, manager *harness.Provider) (map[string]int, error) {
	metrics, err := w.diagnostics.Get(ctx, manager, "/metrics")
	if err != nil {
		return nil, err
	}

	return installation.Reconciles(string(metrics))
}

// Pause sleeps for d. If ctx ends first, it returns the context's error.
func Pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()

	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return nil
	}
}
