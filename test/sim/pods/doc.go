// SPDX-License-Identifier: Apache-2.0

// Package pods simulates the scheduler, kubelet and kube-proxy for provider managers in a test management cluster. The
// real Deployment and ReplicaSet controllers create the Pods, and each runs as a process:
//
//   - the image's last path element, optionally with its tag, selects the binary (Image);
//   - arguments and environment are the container's;
//   - the process authenticates as the Pod's ServiceAccount, with a token bound to the Pod;
//   - mounted Secrets are files that track the Secret;
//   - readiness and liveness probes run as specified, and mark the Pod ready or restart it;
//   - deleting a Pod terminates its process and kills it after the grace period, even if the Pod is force-deleted first.
//
// Unlike a container, a process shares the host's ports, and its files unless it is confined, so extra flags are
// appended. The health and diagnostics endpoints bind
// to the Pod's IP, a dedicated loopback address. The webhooks, which cannot bind to an address, get a dedicated port
// and the directory of the mounted certificates. Endpoint resolves a Service to these ports for the API server, through
// the harness. Leader election runs only if the manager has a flag for the lease namespace, because client libraries
// otherwise read it from a file that exists only in containers.
//
// It is not pure, and only packages under test/ may import it.
package pods
