// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"bytes"
	"encoding/pem"
	"errors"
	"io"
)

// HasCA reports whether a snapshot contains a PEM-encoded CA certificate. Every Kubernetes cluster stores its own in
// ConfigMaps, so this identifies the cluster unless it encrypts those.
func HasCA(snapshot io.Reader, ca []byte) (bool, error) {
	const chunk = 1 << 20

	block, _ := pem.Decode(ca)
	if block == nil {
		return false, errors.New("the Kubernetes CA is not a PEM certificate")
	}

	wanted := bytes.TrimSpace(pem.EncodeToMemory(block))

	var window bytes.Buffer

	for {
		_, err := io.CopyN(&window, snapshot, chunk)

		switch {
		case bytes.Contains(window.Bytes(), wanted):
			return true, nil
		case errors.Is(err, io.EOF):
			return false, nil
		case err != nil:
			return false, err
		}

		// Keep the end of the window, because the certificate may span two chunks.
		window.Next(max(window.Len()-len(wanted), 0))
	}
}
