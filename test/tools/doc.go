// SPDX-License-Identifier: Apache-2.0

// Package tools builds the third-party binaries that the tests, the demo and the up command run: kube-apiserver,
// kube-controller-manager, kubectl, etcd, the Cluster API core manager, clusterctl, and a config validator for each
// older supported Talos minor. All are built from Go modules pinned in the nested modules below this directory, so only
// a Go toolchain and a module proxy are needed. The demo and make test may use any other supported Kubernetes instead;
// see LinkKubernetes.
//
// Each binary is cached in a directory named after a hash of its inputs. A cached file is therefore always current, and
// finding it costs only a few file reads.
//
// The package is for packages under test/ and the command in build/.
package tools
