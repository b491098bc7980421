// SPDX-License-Identifier: Apache-2.0

package rolloutwatch_test

import "github.com/maesh-dev/ichor/test/framework/nodeopstest"

var now = nodeopstest.Now
