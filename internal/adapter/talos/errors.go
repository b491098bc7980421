// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"errors"
	"fmt"

	"github.com/maesh-dev/ichor/internal/core/expiry"
)

// Error classes. Each error from this package matches one with errors.Is.
//
// After ErrUnreachable or ErrSlow, the outcome of an operation is unknown: observe the node again before acting.
var (
	// ErrNoAddress means that the machine has no dialable address.
	ErrNoAddress = errors.New("no usable address")

	// ErrUnreachable means that the connection was refused, had no route, was lost or timed out.
	ErrUnreachable = errors.New("unreachable")

	// ErrSlow means that a connected node did not respond in time.
	ErrSlow = errors.New("timed out")

	// ErrForeign means that the node's certificate is not from the cluster's CA or does not cover the address.
	ErrForeign = errors.New("not a node of the cluster")

	// ErrOtherCA is the ErrForeign of a certificate that is not from the cluster's CA.
	ErrOtherCA = fmt.Errorf("%w: another CA", ErrForeign)

	// ErrAnotherNode means that a different node of the cluster responded.
	ErrAnotherNode = errors.New("another node")

	// ErrMaintenance means that the node has no configuration.
	ErrMaintenance = errors.New("in maintenance mode")

	// ErrRefused means that the node does not accept the certificate, or the role in it.
	ErrRefused = errors.New("refused")

	// ErrClock means that a certificate is expired or not valid yet, by the node's or the controller's clock.
	ErrClock = errors.New("clocks differ")

	// ErrNotReady means that the node cannot serve the call yet or is shutting down.
	ErrNotReady = errors.New("not ready")

	// ErrAlreadyExists means that the object to create already exists.
	ErrAlreadyExists = errors.New("already exists")

	// ErrNotFound means that something does not exist.
	ErrNotFound = errors.New("not found")

	// ErrPrecondition means that node or cluster state forbids the call, or that the etcd member is not the expected one.
	ErrPrecondition = errors.New("precondition failed")

	// ErrTooSoon means that the call was not made, because it would do harm now and none shortly.
	ErrTooSoon = errors.New("too soon")

	// ErrExpired means that the call was not made, because the facts that permitted it are too old.
	ErrExpired = expiry.ErrExpired

	// ErrUnsupported means that the node's Talos has no such call.
	ErrUnsupported = errors.New("not supported")

	// ErrFailed is everything else.
	ErrFailed = errors.New("failed")

	// ErrStopped means that the caller's context has ended.
	ErrStopped = errors.New("stopped")
)

// reasons name the classes in metrics and logs.
var reasons = map[error]string{
	ErrNoAddress: "NoAddress", ErrUnreachable: "Unreachable", ErrSlow: "Slow", ErrForeign: "Foreign", ErrAnotherNode: "AnotherNode",
	ErrMaintenance: "Maintenance", ErrRefused: "Refused", ErrClock: "Clock", ErrNotReady: "NotReady", ErrAlreadyExists: "AlreadyExists",
	ErrNotFound: "NotFound", ErrPrecondition: "Precondition", ErrTooSoon: "TooSoon", ErrUnsupported: "Unsupported", ErrFailed: "Failed", ErrStopped: "Stopped",
	ErrOtherCA: "Foreign", ErrExpired: "Expired",
}

// Error is a failure on a machine's node. Its message is stable and free of secrets, so it can be used in a condition.
type Error struct {
	// Machine is the name of the target Machine.
	Machine string

	// Class is one of this package's error classes.
	Class error

	// Message describes the failure and how to fix it.
	Message string
}

func (e *Error) Error() string { return "machine " + e.Machine + ": " + e.Message }

// Unwrap returns the class.
func (e *Error) Unwrap() error { return e.Class }

// Reason names the class of an error in one word: empty for nil, Failed for an error of another package.
func Reason(err error) string {
	if err == nil {
		return ""
	}

	if e, ok := errors.AsType[*Error](err); ok {
		return reasons[e.Class]
	}

	return reasons[ErrFailed]
}

// Message returns an error's message without the name of the Machine.
func Message(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Message
	}

	return err.Error()
}

type nodeError struct {
	class   error
	message string
}

func (p *nodeError) Error() string { return p.message }

func (p *nodeError) Unwrap() error { return p.class }

func (p *nodeError) of(machine string) *Error {
	return &Error{Machine: machine, Class: p.class, Message: p.message}
}
