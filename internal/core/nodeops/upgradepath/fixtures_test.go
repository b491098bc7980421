// SPDX-License-Identifier: Apache-2.0

package upgradepath_test

import "github.com/maesh-dev/ichor/test/framework/nodeopstest"

func must[T any](value T, err error) T { return nodeopstest.Must(value, err) }
