// SPDX-License-Identifier: Apache-2.0

// Package packaging turns compiled binaries into reproducible container images and CLI archives for the release
// command, without a Docker daemon. It reads a directory with one subdirectory per platform, such as linux_arm64.
package packaging
