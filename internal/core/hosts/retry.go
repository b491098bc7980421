// SPDX-License-Identifier: Apache-2.0

package hosts

import (
	"cmp"
	"time"

	infrastructurev1 "github.com/maesh-dev/ichor/api/infrastructure/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// maxInstallDoublings limits the delay before another install to 64 times Timing.Retry.
const maxInstallDoublings = 6

// Attempts is the history of a claim's installs.
type Attempts struct {
	// Boot is the one that was last sent a config, until its install is known to have failed.
	Boot string `json:"boot,omitempty"`

	// Failed counts the installs that ended in maintenance mode, and LastFailure is when the last one was noticed.
	Failed      int       `json:"failed,omitempty"`
	LastFailure time.Time `json:"lastFailure,omitzero"`
}

// retryInstall handles a host that has been sent its config and is in maintenance mode. In the same boot, the call was
// lost or rejected. In another, the install failed and the host booted its medium again.
func (s Snapshot) retryInstall() Decision {
	attempts := &s.Record.Attempts

	if rebooted := attempts.Boot != "" && attempts.Boot != s.Node.Boot; rebooted && s.Record.Problem == "" {
		*attempts = Attempts{Failed: attempts.Failed + 1, LastFailure: s.Now}
	}

	if problem := cmp.Or(s.notConfigurable(), s.unsuitableImage()); problem.isSet() {
		return s.stay(problem)
	}

	delay := s.Timing.Retry << min(attempts.Failed, maxInstallDoublings)
	if s.Now.Sub(attempts.LastFailure) < delay {
		return s.stay(s.status(infrastructurev1.InstallFailedReason, "has returned to maintenance mode after %s, and gets its config again "+
			"after a delay of %s; see the installer's error on the console, and check the installer image, the install disk and the boot order",
			prose.Plural(attempts.Failed, "install"), delay))
	}

	return s.install()
}
