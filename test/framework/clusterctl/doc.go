// SPDX-License-Identifier: Apache-2.0

// Package clusterctl runs the real clusterctl against a test management cluster. Its repository holds this checkout's
// providers, packaged as for a release, and Cluster API's core provider and CAPD. The harness runs the installed managers.
//
// It is not pure, and only packages under test/ may import it.
package clusterctl
