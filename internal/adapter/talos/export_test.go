// SPDX-License-Identifier: Apache-2.0

package talos

import (
	"context"

	"k8s.io/apimachinery/pkg/types"
)

// Open returns a cluster's client without reading its settings.
func (p *Pool) Open(key types.NamespacedName, credentials Credentials) (*Cluster, error) {
	return p.open(key, credentials)
}

// Connections returns the number of pooled connections.
func (c *Cluster) Connections() int {
	c.mu.Lock()
	defer c.mu.Unlock()

	return len(c.connections)
}

// ConnectionTo returns the connection to an address, or nil.
func (c *Cluster) ConnectionTo(address string) any {
	c.mu.Lock()
	defer c.mu.Unlock()

	if conn := c.connections[address]; conn != nil {
		return conn
	}

	return nil
}

// SetSecretValues does what Pool.Connect does with Readers.SecretValues.
func (n *Nodes) SetSecretValues(read func(context.Context) ([]string, error)) { n.secretValues = read }

// AwaitsComponents evaluates the unmet conditions of a running node.
func AwaitsComponents(unmet ...Unmet) bool {
	return facts{stage: StageRunning, unmet: unmet}.awaitsComponents()
}
