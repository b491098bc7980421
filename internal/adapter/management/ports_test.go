// SPDX-License-Identifier: Apache-2.0

package management

import (
	"testing"

	. "github.com/onsi/gomega"
)

func TestReservedPortsAreDistinctAndAcceptAListener(t *testing.T) {
	g := NewWithT(t)

	// Linux selects among about 7,000 ports, so that 400 unreserved ones would contain a dozen repetitions.
	const count = 400

	reserved := map[int]bool{}

	for range count {
		port, err := reservePort()
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(CheckPort(port)).To(Succeed())

		reserved[port] = true
	}

	g.Expect(reserved).To(HaveLen(count))
}
