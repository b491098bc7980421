// SPDX-License-Identifier: Apache-2.0

package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// Program describes how to run a component.
type Program struct {
	// Name is also the name of the log file, without .log.
	Name string
	Path string
	Args []string
	// Env is added to a minimal environment.
	Env []string
	// Grace is the time between SIGTERM and SIGKILL.
	Grace time.Duration

	// Ready is polled until it returns nil. If it is nil, the program is ready once it runs.
	Ready func(context.Context) error
}

// Process is a running Program.
type Process struct {
	Program

	logFile string
	cmd     *exec.Cmd

	// done is closed when the program has ended and exit is set.
	done chan struct{}
	exit error

	stopping bool
}

const (
	readyInterval = 50 * time.Millisecond
	logTail       = 20
)

// Start runs a program with its log in logDir, and waits until it is ready, it exits or ctx is done. If it does not
// become ready, Start stops it and returns an error with the end of its log.
func Start(ctx context.Context, logDir string, p Program) (*Process, error) {
	proc := &Process{Program: p, logFile: filepath.Join(logDir, p.Name+".log"), done: make(chan struct{})}
	if err := proc.run(); err != nil {
		return nil, fmt.Errorf("start %s: %w", p.Name, err)
	}
	if err := proc.waitReady(ctx); err != nil {
		// Stop could only report an early exit, which err already covers.
		_ = proc.Stop()
		return nil, fmt.Errorf("start %s: %w\n%s", p.Name, err, proc.Tail(logTail))
	}
	return proc, nil
}

func (p *Process) run() error {
	log, err := os.OpenFile(p.logFile, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	p.cmd = exec.Command(p.Path, p.Args...)
	p.cmd.Stdout = log
	p.cmd.Stderr = log
	p.cmd.Env = append(minimalEnvironment(), p.Env...)

	started := make(chan error)
	go func() {
		defer log.Close() //nolint:errcheck // The process wrote through its own descriptor.
		// The kernel ends the child when the thread that started it ends, so the thread has to outlive the child.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		release, err := start(p.cmd)
		started <- err
		if err != nil {
			return
		}
		defer release()
		p.exit = p.cmd.Wait()
		close(p.done)
	}()
	return <-started
}

func (p *Process) waitReady(ctx context.Context) error {
	if p.Ready == nil {
		return nil
	}
	for {
		err := p.Ready(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-p.done:
			return fmt.Errorf("ended before it was ready: %s", p.cmd.ProcessState)
		case <-ctx.Done():
			return fmt.Errorf("not ready: %w: %w", ctx.Err(), err)
		case <-time.After(readyInterval):
		}
	}
}

// Stop terminates the process. It returns an error if the process had already exited unexpectedly.
func (p *Process) Stop() error {
	if p.stopping {
		<-p.done
		return nil
	}
	err := p.Failure()
	p.stopping = true
	if err != nil {
		return err
	}
	// Signal fails only if the process has exited, in which case done closes shortly.
	_ = p.cmd.Process.Signal(syscall.SIGTERM)
	select {
	case <-p.done:
	case <-time.After(p.Grace):
		_ = p.cmd.Process.Kill()
		<-p.done
	}
	return nil
}

// Failure returns an error if the process has exited without a call of Stop or Kill.
func (p *Process) Failure() error {
	if p.stopping || !p.Ended() {
		return nil
	}
	return fmt.Errorf("%s ended by itself: %s, see %s", p.Name, p.cmd.ProcessState, p.logFile)
}

// Kill sends SIGKILL to simulate a crash, and waits for the process to exit.
func (p *Process) Kill() error {
	p.stopping = true
	if err := p.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	<-p.done
	return nil
}

// Exit returns the process's exit error. Call it after Stop or Kill.
func (p *Process) Exit() error {
	<-p.done
	return p.exit
}

// Done is closed when the process is gone.
func (p *Process) Done() <-chan struct{} { return p.done }

// Ended reports whether the process has exited.
func (p *Process) Ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// PID returns the process ID.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Signal sends a signal to the process, such as SIGSTOP to simulate a hang.
func (p *Process) Signal(signal syscall.Signal) error { return p.cmd.Process.Signal(signal) }

// LogFile returns the path of the process's log.
func (p *Process) LogFile() string { return p.logFile }

// Tail returns the last lines of the process's log.
func (p *Process) Tail(lines int) string {
	content, err := os.ReadFile(p.logFile)
	if err != nil {
		return err.Error()
	}
	all := strings.Split(strings.TrimRight(string(content), "\n"), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

// minimalEnvironment keeps the caller's settings, such as KUBECONFIG or a proxy, away from the components.
func minimalEnvironment() []string {
	var env []string
	for _, name := range []string{"GOGC", "PATH", "HOME", "TMPDIR"} {
		if value, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+value)
		}
	}
	return env
}
