// SPDX-License-Identifier: Apache-2.0

package launch

import (
	"fmt"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

// Recorder returns the manager's event recorder. It escapes each note, and shortens it to the API server's 1 KiB.
func Recorder(mgr ctrl.Manager, name string) events.EventRecorder {
	return recorder{mgr.GetEventRecorder(name)}
}

type recorder struct{ next events.EventRecorder }

func (r recorder) Eventf(regarding, related runtime.Object, eventType, reason, action, note string, args ...any) {
	r.next.Eventf(regarding, related, eventType, reason, action, "%s", prose.Shorten(fmt.Sprintf(note, args...)))
}
