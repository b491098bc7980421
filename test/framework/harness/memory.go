// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"errors"
	"net/http/httptest"
	"os"

	"k8s.io/client-go/rest"
	"sigs.k8s.io/cluster-api/util/certs"

	"github.com/maesh-dev/ichor/test/sim/kubesim"
)

// serveFromMemory starts the API server of a cluster in virtual time, and returns its admin config.
func (mc *ManagementCluster) serveFromMemory() (*rest.Config, error) {
	audit, err := os.Create(mc.auditLog())
	if err != nil {
		return nil, err
	}

	api := kubesim.New(kubesim.Options{Audit: audit})
	server := httptest.NewUnstartedServer(api)
	server.EnableHTTP2 = true
	server.StartTLS()

	mc.parts = append(mc.parts, func() error {
		api.Close()

		// Close would wait for the watches of clients that never stop.
		return errors.Join(server.Config.Close(), audit.Close())
	})

	return &rest.Config{Host: server.URL, QPS: -1, TLSClientConfig: rest.TLSClientConfig{CAData: certs.EncodeCertPEM(server.Certificate())}}, nil
}
