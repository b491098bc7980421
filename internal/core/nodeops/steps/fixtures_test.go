// SPDX-License-Identifier: Apache-2.0

package steps_test

import "github.com/maesh-dev/ichor/test/framework/nodeopstest"

var (
	now            = nodeopstest.Now
	before, target = nodeopstest.Before, nodeopstest.Target
	upgrade        = nodeopstest.Upgrade
)

func must[T any](value T, err error) T { return nodeopstest.Must(value, err) }
