// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"errors"
	"fmt"

	"github.com/google/uuid"
)

// ErrNoHost means that all of Options.Hosts are in use.
var ErrNoHost = errors.New("all hosts are in use")

// host is the identity of a machine's hardware.
type host struct{ address, uuid string }

// claimHost returns the host at a fixed address, a released host, or a new one. The caller holds the lock.
func (w *World) claimHost(fixed string) (host, error) {
	if fixed != "" {
		return host{fixed, uuid.NewSHA1(uuid.Nil, []byte(fixed)).String()}, nil
	}
	if len(w.released) > 0 {
		reused := w.released[0]
		w.released = w.released[1:]
		return reused, nil
	}
	if w.options.Hosts > 0 && len(w.nodes) >= w.options.Hosts {
		return host{}, ErrNoHost
	}
	if w.options.Network != nil {
		w.numbered++

		return host{fmt.Sprint("127.1.0.", w.numbered), uuid.NewString()}, nil
	}

	address, err := w.addresses.Address(w.ports()...)
	return host{address, uuid.NewString()}, err
}

// releaseHost frees the host of a destroyed machine. The caller holds the lock.
func (w *World) releaseHost(h host) error {
	if w.options.Hosts == 0 {
		return w.addresses.Free(h.address)
	}
	w.released = append(w.released, h)
	return nil
}
