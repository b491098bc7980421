// SPDX-License-Identifier: Apache-2.0

package talossim_test

import (
	"encoding/base64"
	"testing"

	"github.com/cosi-project/runtime/pkg/safe"
	. "github.com/onsi/gomega"
	"github.com/siderolabs/talos/pkg/machinery/api/machine"
	machinetype "github.com/siderolabs/talos/pkg/machinery/config/machine"
	"github.com/siderolabs/talos/pkg/machinery/resources/secrets"
	"github.com/siderolabs/talos/pkg/machinery/role"

	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const sourceCertificates = "Talos, internal/app/machined/pkg/controllers/secrets/api.go and internal/app/trustd/internal/reg"

// acceptedByAPI returns the PEM certificates that a node's API accepts, as one string.
func acceptedByAPI(s *subject, n *talossim.Node) string {
	api, err := safe.StateGetByID[*secrets.API](s.ctx, s.client(n, role.Admin).COSI, secrets.APIID)
	s.Expect(err).NotTo(HaveOccurred())
	var all []byte
	for _, ca := range api.TypedSpec().AcceptedCAs {
		all = append(all, ca.Crt...)
	}
	return string(all)
}

var certificateCases = []claim{
	{
		behavior: "an admin can read the CAs that the API accepts", source: sourceCertificates, harmless: true,
		check: func(_ *testing.T, s *subject) {
			api, err := safe.StateGetByID[*secrets.API](s.ctx, s.as(role.Admin).COSI, secrets.APIID)
			s.Expect(err).NotTo(HaveOccurred())
			s.Expect(len(api.TypedSpec().AcceptedCAs)).To(BeNumerically(">", 0))
		},
	},
	{
		behavior: "a worker accepts the CAs that trustd had when the worker's own CAs last changed", source: sourceCertificates,
		options: subjectOptions{maintenance: true},
		check: func(t *testing.T, s *subject) {
			other := clusterOf(t, "v1.12").Bundle().Certs.OS.Crt
			accept := "machine: {acceptedCAs: [{crt: " + base64.StdEncoding.EncodeToString(other) + "}]}"
			controlPlane := s.start(talossim.NodeOptions{Name: "cp1"}, s.config(machinetype.TypeControlPlane))
			worker := s.start(talossim.NodeOptions{Name: "w1"}, s.config(machinetype.TypeWorker))
			configure := func(n *talossim.Node, config []byte) {
				_, err := apply(s, s.client(n, role.Admin), machine.ApplyConfigurationRequest_NO_REBOOT, config)
				s.Expect(err).NotTo(HaveOccurred())
			}

			configure(worker, s.config(machinetype.TypeWorker, accept))
			configure(controlPlane, s.config(machinetype.TypeControlPlane, accept))
			s.Expect(acceptedByAPI(s, controlPlane)).To(ContainSubstring(string(other)))
			s.Expect(acceptedByAPI(s, worker)).NotTo(ContainSubstring(string(other)))

			configure(worker, s.config(machinetype.TypeWorker))
			s.Expect(acceptedByAPI(s, worker)).To(ContainSubstring(string(other)))
		},
	},
}
