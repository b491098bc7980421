// SPDX-License-Identifier: Apache-2.0

// Package longhornapi reads Longhorn's objects into a longhorn.State, and requests the eviction of nodes. Read lists
// the objects of a cluster, Cache watches them and brings them up to date on request, and Dump collects saved ones.
//
// It needs neither Longhorn's Go types nor entries in a client's scheme. It writes only to nodes.longhorn.io and to the
// labels of instance manager pods, and deletes nothing.
//
// It is an adapter for the control-plane manager and the CLI.
package longhornapi
