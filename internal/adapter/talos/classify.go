// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"cmp"
	"context"
	"crypto/tls"
	stdx509 "crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"

	"github.com/siderolabs/talos/pkg/machinery/constants"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// classify assigns a class to a call error, using the connection trace and the route taken.
func classify(ctx context.Context, err error, seen failure, where candidate) *nodeError {
	if known, ok := errors.AsType[*nodeError](err); ok {
		return known
	}

	if errors.Is(ctx.Err(), context.Canceled) {
		return &nodeError{ErrStopped, "the request was canceled"}
	}

	switch code := codeOf(err); code {
	case codes.Unavailable, codes.DeadlineExceeded, codes.Canceled:
		return seen.classify(code, where)
	default:
		return classifyResponse(code, messageOf(err), where)
	}
}

// codeOf returns the gRPC code of an error, including DeadlineExceeded for an expired context.
func codeOf(err error) codes.Code {
	if errors.Is(err, context.DeadlineExceeded) {
		return codes.DeadlineExceeded
	}

	return status.Code(err)
}

func classifyResponse(code codes.Code, responseText string, where candidate) *nodeError {
	switch code {
	case codes.PermissionDenied, codes.Unauthenticated:
		return &nodeError{ErrRefused, fmt.Sprintf("its node at %s denied the call for the client's Talos role: %s", where, responseText)}
	case codes.AlreadyExists:
		return &nodeError{ErrAlreadyExists, responseText}
	case codes.NotFound:
		return &nodeError{ErrNotFound, responseText}
	case codes.FailedPrecondition, codes.InvalidArgument, codes.OutOfRange:
		return &nodeError{ErrPrecondition, responseText}
	case codes.Unimplemented:
		return &nodeError{ErrUnsupported, "its Talos version does not support this call: " + responseText}
	default:
		return &nodeError{ErrFailed, responseText}
	}
}

const reachabilityAdvice = "check that the machine is powered on and its Talos API can be reached from the management cluster"

// classify explains a call that got no response.
func (f failure) classify(code codes.Code, where candidate) *nodeError {
	switch {
	case f.alert != 0:
		return f.refusal(where)
	case f.handshake != nil:
		return f.untrusted(where)
	case f.dial != nil:
		return &nodeError{ErrUnreachable, fmt.Sprintf("no connection to %s: %s; %s", where, describeConnectionError(f.dial), reachabilityAdvice)}
	case !f.connected:
		return &nodeError{ErrUnreachable, fmt.Sprintf("no connection to %s: no response; %s", where, reachabilityAdvice)}
	case code == codes.DeadlineExceeded:
		return &nodeError{ErrSlow, fmt.Sprintf("its node at %s did not respond in time: it may be overloaded, or the network may be dropping packets", where)}
	case where.node != "":
		return &nodeError{ErrUnreachable, fmt.Sprintf("no connection to %s: the endpoint responds but cannot reach the node", where)}
	default:
		return &nodeError{ErrNotReady, fmt.Sprintf("its node at %s is shutting down or starting", where)}
	}
}

// refusal explains the TLS alert with which the node rejected the client certificate.
func (f failure) refusal(where candidate) *nodeError {
	switch f.alert {
	case alertCertificateExpired:
		return &nodeError{ErrClock, fmt.Sprintf(
			"its node at %s rejects a new client certificate as expired or not valid yet: the node and controller clocks differ; synchronize both with NTP", where)}
	case alertUnknownAuthority:
		return &nodeError{ErrRefused, fmt.Sprintf(
			"its node at %s does not accept certificates of the Talos CA in the cluster's secrets bundle: it was configured with a different CA", where)}
	default:
		return &nodeError{ErrRefused, fmt.Sprintf("its node at %s rejects the controller's client certificate", where)}
	}
}

func (f failure) untrusted(where candidate) *nodeError {
	if f.maintenanceCertificate() {
		return errStarting
	}

	if invalid, ok := errors.AsType[stdx509.CertificateInvalidError](f.handshake); ok && invalid.Reason == stdx509.Expired {
		return &nodeError{ErrClock, fmt.Sprintf(
			"the certificate of its node at %s is expired or not valid yet: the node and controller clocks differ; synchronize both with NTP", where)}
	}

	if _, ok := errors.AsType[stdx509.HostnameError](f.handshake); ok {
		return &nodeError{ErrForeign, fmt.Sprintf(
			"the server at %s has a cluster certificate that does not cover this address: add the address to spec.certSANs of the TalosClusterConfig", where)}
	}

	if f.foreign() {
		return &nodeError{ErrOtherCA, fmt.Sprintf("the server at %s has a certificate from a different Talos CA than the one in the cluster's "+
			"secrets bundle, so it is not a node of this cluster. If the address is correct, the node was configured for another cluster: "+
			"delete the Machine to replace it. If all Machines report this, do not delete any: restore the correct secrets bundle", where)}
	}

	return &nodeError{ErrUnreachable, fmt.Sprintf("no connection to %s: TLS handshake failed: %s", where, describeConnectionError(f.handshake))}
}

// errStarting means that a node still has its maintenance certificate, as for some seconds after its first config.
var errStarting = &nodeError{ErrNotReady, "its node is starting, and has no certificate of the cluster yet"}

func (f failure) maintenanceCertificate() bool {
	rejected, ok := errors.AsType[*tls.CertificateVerificationError](f.handshake)

	return ok && rejected.UnverifiedCertificates[0].Subject.CommonName == constants.MaintenanceServiceCommonName
}

// foreign reports whether the server's certificate is not from a trusted CA, as is also the case in maintenance mode.
func (f failure) foreign() bool {
	_, unknown := errors.AsType[stdx509.UnknownAuthorityError](f.handshake)
	_, invalid := errors.AsType[stdx509.CertificateInvalidError](f.handshake)

	return unknown || invalid
}

// describeConnectionError returns a stable description of a connection error, without local ports or times.
func describeConnectionError(err error) string {
	if name, ok := errors.AsType[*net.DNSError](err); ok {
		return fmt.Sprintf("the name %q cannot be resolved", name.Name)
	}

	for number, words := range map[syscall.Errno]string{
		syscall.ECONNREFUSED: "connection refused", syscall.EHOSTUNREACH: "no route to the host", syscall.ENETUNREACH: "no route to the network",
		syscall.ECONNRESET: "connection reset",
	} {
		if errors.Is(err, number) {
			return words
		}
	}

	if timeout, ok := errors.AsType[net.Error](err); (ok && timeout.Timeout()) || errors.Is(err, context.DeadlineExceeded) {
		return "no response"
	}

	return "connection closed"
}

// messageOf returns the gRPC status message as one line of limited length. It keeps both ends, because the root cause comes last.
func messageOf(err error) string {
	const maxRunes = 256

	text := prose.Printable(strings.Join(strings.Fields(status.Convert(err).Message()), " "))
	if runes := []rune(text); len(runes) > maxRunes {
		text = string(runes[:maxRunes/2-1]) + "…" + string(runes[len(runes)-maxRunes/2:])
	}

	return cmp.Or(text, "no reason given")
}
