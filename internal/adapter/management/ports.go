// SPDX-License-Identifier: Apache-2.0

package management

import (
	"errors"
	"net"
	"strconv"
)

// Address returns the loopback address with a port.
func Address(port int) string { return net.JoinHostPort(Loopback, strconv.Itoa(port)) }

// CheckPort returns an error if a loopback port is in use.
func CheckPort(port int) error {
	listener, err := listen(port)
	if err != nil {
		return err
	}

	return listener.Close()
}

// reservePort returns a free loopback port for a process that will listen on it some seconds later.
//
// It leaves a closed connection on the port. While that is in TIME_WAIT, about a minute, the kernel gives the port only
// to a listener that asks for it by number.
func reservePort() (_ int, err error) {
	listener, err := listen(0)
	if err != nil {
		return 0, err
	}

	defer func() { err = errors.Join(err, listener.Close()) }()

	address := listener.Addr().(*net.TCPAddr)

	dialed, err := net.DialTCP("tcp", nil, address)
	if err != nil {
		return 0, err
	}

	defer func() { err = errors.Join(err, dialed.Close()) }()

	accepted, err := listener.Accept()
	if err != nil {
		return 0, err
	}

	// The side that closes first enters TIME_WAIT.
	return address.Port, accepted.Close()
}

func listen(port int) (*net.TCPListener, error) {
	return net.ListenTCP("tcp", &net.TCPAddr{IP: net.ParseIP(Loopback), Port: port})
}
