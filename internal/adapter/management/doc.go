// SPDX-License-Identifier: Apache-2.0

// Package management runs a management cluster as local processes: etcd, kube-apiserver, kube-controller-manager and
// the managers of providers. It needs no container runtime or cert-manager. Each start creates a new CA, and all
// servers require a certificate from it.
//
// It is not pure. The up command and the test harness use it.
package management
