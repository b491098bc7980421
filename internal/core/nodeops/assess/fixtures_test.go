// SPDX-License-Identifier: Apache-2.0

package assess_test

import "github.com/maesh-dev/ichor/test/framework/nodeopstest"

var (
	now            = nodeopstest.Now
	before, target = nodeopstest.Before, nodeopstest.Target
)

func must[T any](value T, err error) T { return nodeopstest.Must(value, err) }
