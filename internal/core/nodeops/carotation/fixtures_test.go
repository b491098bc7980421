// SPDX-License-Identifier: Apache-2.0

package carotation_test

import "github.com/maesh-dev/ichor/test/framework/nodeopstest"

var now = nodeopstest.Now

func must[T any](value T, err error) T { return nodeopstest.Must(value, err) }
