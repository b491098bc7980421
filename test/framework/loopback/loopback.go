// SPDX-License-Identifier: Apache-2.0

package loopback

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
)

// Ports are reserved from a range below the ephemeral ports, so an outgoing connection cannot take a port between the
// check and the bind. The range also avoids the fixed ports of Kubernetes components, such as 10257, and CAPD's debug
// port 19000.
const (
	firstPort = 11000
	lastPort  = 18999
)

const (
	// tries limits how many random ports or addresses a reservation attempts. Collisions are rare among thousands of ports
	// and millions of addresses.
	tries = 200

	// waitInterval is the poll interval of WaitForPort.
	waitInterval = 50 * time.Millisecond
)

// Reservations holds one test environment's ports and addresses. The zero value is empty. It is safe for concurrent use.
type Reservations struct {
	mu    sync.Mutex
	locks map[string]*os.File
}

// Port reserves a port that is free on all addresses.
func (r *Reservations) Port() (int, error) {
	for range tries {
		port := firstPort + rand.IntN(lastPort-firstPort+1)

		held, err := r.hold(portName(port), func() bool { return canListen("", port) })
		if err != nil {
			return 0, fmt.Errorf("reserve a port: %w", err)
		}

		if held {
			return port, nil
		}
	}

	return 0, fmt.Errorf("reserve a port: none of %d tried between %d and %d is free", tries, firstPort, lastPort)
}

// Address reserves an address on which these ports are free.
func (r *Reservations) Address(ports ...int) (string, error) {
	for range tries {
		// Avoid 127.0.y.z, which other software uses, and 127.200.y.z, which package pods uses.
		first := byte(1 + rand.IntN(199))
		address := net.IPv4(127, first, byte(rand.IntN(256)), byte(1+rand.IntN(254))).String()

		held, err := r.hold(address, func() bool { return canListen(address, ports...) })
		if err != nil {
			return "", fmt.Errorf("reserve an address: %w", err)
		}

		if held {
			return address, nil
		}
	}

	return "", fmt.Errorf("reserve an address: on none of %d tried in 127.0.0.0/8 are the ports %v free: a program that listens on all addresses takes them from all", tries, ports)
}

// Hold reserves a specific address. It fails if any process, including this one, has already reserved it.
func (r *Reservations) Hold(address string) error {
	held, err := r.hold(address, func() bool { return true })
	if err == nil && !held {
		err = errors.New("it is reserved already, here or by another test world on this machine")
	}

	if err != nil {
		return fmt.Errorf("reserve the address %s: %w", address, err)
	}

	return nil
}

// Free releases an address. It does nothing if the address is not held.
func (r *Reservations) Free(address string) error {
	r.mu.Lock()
	defer r.mu.Unlock()

	lock := r.locks[address]
	delete(r.locks, address)

	if lock == nil {
		return nil
	}

	return unlock(lock)
}

// Release releases all reservations.
func (r *Reservations) Release() error {
	r.mu.Lock()
	defer r.mu.Unlock()

	var errs []error
	for _, lock := range r.locks {
		errs = append(errs, unlock(lock))
	}

	r.locks = nil

	return errors.Join(errs...)
}

// hold reserves a port or address by taking the file lock with the given name. It returns false if the lock is already
// held or usable returns false.
func (r *Reservations) hold(name string, usable func() bool) (bool, error) {
	lock, err := tryLock(name)
	if lock == nil {
		return false, err
	}

	if !usable() {
		return false, unlock(lock)
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	if r.locks == nil {
		r.locks = map[string]*os.File{}
	}

	r.locks[name] = lock

	return true, nil
}

// WaitForPort waits until a port is free and unreserved, and reserves it until release is called.
func WaitForPort(ctx context.Context, port int) (release func() error, err error) {
	r := &Reservations{}

	err = wait.PollUntilContextCancel(ctx, waitInterval, true, func(context.Context) (bool, error) {
		return r.hold(portName(port), func() bool { return canListen("", port) })
	})
	if err != nil {
		return nil, fmt.Errorf("reserve port %d: another process has it: %w", port, err)
	}

	return r.Release, nil
}

func portName(port int) string { return "port-" + strconv.Itoa(port) }

// tryLock locks the file for a name. It returns nil if the lock is already held.
func tryLock(name string) (*os.File, error) {
	dir := filepath.Join(os.TempDir(), fmt.Sprintf("ichor-test-loopback-%d", os.Getuid()))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}

	lock, err := os.OpenFile(filepath.Join(dir, name), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}

	if syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil || !current(lock) {
		return nil, lock.Close()
	}

	return lock, nil
}

// current reports whether an open lock file is still the file at its path. The lock's previous holder may have deleted
// the file after this process opened it.
func current(file *os.File) bool {
	opened, err := file.Stat()
	if err != nil {
		return false
	}

	named, err := os.Stat(file.Name())

	return err == nil && os.SameFile(opened, named)
}

// unlock deletes the file and releases its lock.
func unlock(lock *os.File) error {
	return errors.Join(os.Remove(lock.Name()), lock.Close())
}

// canListen reports whether the ports are free on an address, or on all addresses if it is empty.
func canListen(address string, ports ...int) bool {
	for _, port := range ports {
		listener, err := net.Listen("tcp", net.JoinHostPort(address, strconv.Itoa(port)))
		if err != nil || listener.Close() != nil {
			return false
		}
	}

	return true
}
