// SPDX-License-Identifier: Apache-2.0

// Package talosstorage reports the status of TalosStorages. It reads workload clusters, which is why it runs in the
// control-plane manager, and writes nothing but status.
package talosstorage
