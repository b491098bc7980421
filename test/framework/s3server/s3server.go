// SPDX-License-Identifier: Apache-2.0

// Package s3server runs rclone as an S3 server on loopback.
package s3server

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/test/framework/tier"
)

// The server's only bucket, and its credentials.
const (
	Bucket          = "backups"
	AccessKeyID     = "access-id"
	SecretAccessKey = "secret-key"
)

// Start returns the URL of a server that soon listens, and the directory that holds the objects of its bucket.
func Start(t *testing.T) (endpoint, files string) {
	t.Helper()

	if _, err := exec.LookPath("rclone"); err != nil && !tier.Long {
		tier.Missing(t, "rclone 1.65 or later is not on the PATH")
	}

	g := gomega.NewWithT(t)
	root := t.TempDir()
	files = filepath.Join(root, Bucket)
	g.Expect(os.Mkdir(files, 0o700)).To(gomega.Succeed())

	listener, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	g.Expect(err).NotTo(gomega.HaveOccurred())
	g.Expect(listener.Close()).To(gomega.Succeed())

	address := listener.Addr().String()
	server := exec.CommandContext(t.Context(), "rclone", "serve", "s3", "--config=", "--addr", address, "--auth-key", AccessKeyID+","+SecretAccessKey, root)
	g.Expect(server.Start()).To(gomega.Succeed(), "this test needs rclone 1.65 or later on the PATH")
	t.Cleanup(func() { _ = server.Wait() })

	return "http://" + address, files
}
