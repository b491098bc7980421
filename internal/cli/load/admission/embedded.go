// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"sync"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	bootstrapcrd "github.com/maesh-dev/ichor/config/bootstrap/crd"
	controlplanecrd "github.com/maesh-dev/ichor/config/controlplane/crd"
	infrastructurecrd "github.com/maesh-dev/ichor/config/infrastructure/crd"
)

// Embedded returns the rules of the embedded CRDs, which tests have validated. It compiles them once, as that is slow.
var Embedded = sync.OnceValue(func() *Rules {
	rules, err := Load(bootstrapcrd.Bases(), controlplanecrd.Bases(), infrastructurecrd.Bases())
	utilruntime.Must(err)

	return rules
})
