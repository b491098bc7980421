// SPDX-License-Identifier: Apache-2.0

// Package flannel declares the options of flannel's backends. Flannel reads them into anonymous structs, which cannot
// be mirrored. The names follow its backend documentation.
//
// It is pure, and the generator reads it as source. Only internal/codegen may import it.
package flannel
