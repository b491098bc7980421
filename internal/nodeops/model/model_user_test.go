// SPDX-License-Identifier: Apache-2.0

package model_test

import (
	"cmp"
	"fmt"
	"time"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
)

// The methods in this file simulate user actions and failures. A prefix selects nodes by name.

func (c *cluster) edit(prefix, what string, change func(*node)) {
	c.log("##", "the user %s on %s", what, cmp.Or(map[string]string{"": "all nodes", "cp": "the control plane", "w": "the workers"}[prefix], prefix))

	for _, n := range c.named(prefix) {
		change(n)
	}
}

func (c *cluster) setImage(prefix, image string) {
	c.edit(prefix, "sets Talos "+image, func(n *node) { n.wantImage = image })
}

func (c *cluster) setSysctl(prefix, value string) {
	c.edit(prefix, fmt.Sprintf("sets a sysctl to %q", value), func(n *node) { n.wantConfig.sysctl = value })
}

func (c *cluster) setAPIServer(value string) {
	c.edit("cp", fmt.Sprintf("sets the API server's config to %q", value), func(n *node) { n.wantConfig.apiServer = value })
}

func (c *cluster) setFirewall(prefix, value string) {
	c.edit(prefix, fmt.Sprintf("sets the firewall to %q", value), func(n *node) { n.wantConfig.firewall = value })
}

func (c *cluster) setFiles(prefix, value string) {
	c.edit(prefix, fmt.Sprintf("sets a file to %q", value), func(n *node) { n.wantConfig.files = value })
}

func (c *cluster) requestReboot(prefix string) {
	c.edit(prefix, "requests a reboot", func(n *node) { n.wantReboot = c.now.Format(time.TimeOnly) })
}

func (c *cluster) lock(prefix string) {
	c.edit(prefix, "sets the lock label", func(n *node) { n.locked = true })
}

func (c *cluster) unlock(prefix string) {
	c.edit(prefix, "removes the lock label", func(n *node) { n.locked = false })
}

func (c *cluster) uncordon(prefix string) {
	c.edit(prefix, "runs kubectl uncordon", func(n *node) { n.cordoned = false })
}

func (c *cluster) deleteMachine(name string) {
	c.edit(name, "deletes the Machine", func(n *node) { n.deleting = true })
}

func (c *cluster) abort(prefix string) {
	c.edit(prefix, "aborts the operation", func(n *node) {
		n.annotations[controlplanev1.AbortOperationAnnotation] = ""
		n.load()
	})
}

func (c *cluster) retry(prefix string) {
	c.edit(prefix, "removes the failure annotation", func(n *node) {
		delete(n.annotations, controlplanev1.OperationFailedAnnotation)
		n.load()
	})
}

func (c *cluster) insistOnChange() {
	c.log("##", "the user insists on the change")
	c.insist = c.revision()
}

// restart cuts the power of a node for a moment.
func (c *cluster) restart(name string) { c.breakNode(name, poweredOff, 2*tick) }

func lasting(duration time.Duration) string {
	if duration == forever {
		return ""
	}

	return " for " + duration.String()
}

func (c *cluster) breakNode(name string, f fault, duration time.Duration) {
	c.log("##", "%s %s%s", name, f, lasting(duration))
	c.node(name).faults[f] = c.now.Add(duration)
}

func (c *cluster) breakCluster(f fault, duration time.Duration) {
	c.log("##", "the cluster %s%s", f, lasting(duration))
	c.faults[f] = c.now.Add(duration)
}

func (c *cluster) repairFaults() {
	c.log("##", "all faults are repaired")
	clear(c.faults)

	for _, n := range c.nodes {
		clear(n.faults)
	}
}

// nextCall makes one call of an action fail.
func (c *cluster) nextCall(action string, what mishap) {
	c.mishap = func(called string) mishap {
		if called != action {
			return noMishap
		}

		c.mishap = func(string) mishap { return noMishap }

		return what
	}
}
