// SPDX-License-Identifier: Apache-2.0

// Package stress tests two concurrent managers without leader election, which are killed at random while machines are
// created and deleted.
//
// It runs weekly. CI has TestConcurrentManagersCreateOneBundlePerClusterAndStopWriting and
// TestMissingSecretsAreDerivedFromTheBundleAfterTheManagerIsKilled.
package stress
