// SPDX-License-Identifier: Apache-2.0

package schedule

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	"github.com/robfig/cron/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/nodeops"
)

// CheckWindows blocks unless there are no windows or one is open. A window opens by the wall clock of its time zone and lasts for
// elapsed time: a start time that daylight saving skips does not open it, and one that occurs twice opens it twice.
func CheckWindows(windows []controlplanev1.MaintenanceWindow, now time.Time) nodeops.Blocker {
	var (
		next time.Time
		name string
	)

	for _, window := range windows {
		schedule, cronErr := cron.ParseStandard(window.Cron)
		zone, zoneErr := time.LoadLocation(window.TimeZone)

		if err := errors.Join(cronErr, zoneErr); err != nil {
			return nodeops.Blocked(controlplanev1.OutsideWindowReason, "maintenance window %s is invalid: %v", window.Name, err)
		}

		switch opens := schedule.Next(now.In(zone).Add(-time.Duration(window.DurationMinutes) * time.Minute)); {
		case opens.IsZero():
		case !opens.After(now):
			return nodeops.Blocker{}
		case next.IsZero() || opens.Before(next):
			next, name = opens, window.Name
		}
	}

	switch {
	case len(windows) == 0:
		return nodeops.Blocker{}
	case next.IsZero():
		return nodeops.Blocked(controlplanev1.OutsideWindowReason, "no maintenance window ever opens; correct the cron expression")
	default:
		return nodeops.Blocked(controlplanev1.OutsideWindowReason, "maintenance window %s opens at %s", name, next.Format(time.RFC3339))
	}
}

// gateCostLimit bounds the evaluation of an expression on one object, as the API server does for a validation rule.
const gateCostLimit = 1_000_000

// CheckGate blocks unless the gate selects at least one object and its expression is true for all of them.
func CheckGate(gate controlplanev1.Gate, objects []unstructured.Unstructured) nodeops.Blocker {
	closed := func(format string, args ...any) nodeops.Blocker {
		return nodeops.Blocked(controlplanev1.GateClosedReason, "gate %s is closed: "+format, append([]any{gate.Name}, args...)...)
	}

	program, err := compileGate(gate.Expression)
	if err != nil {
		return closed("its expression is invalid: %v", err)
	}

	if len(objects) == 0 {
		return closed("it selects no %s; correct or remove the gate", gate.Object.Kind)
	}

	for _, object := range objects {
		switch result, _, err := program.Eval(map[string]any{"object": object.Object}); {
		case err != nil: // the error may quote the object, which may be a Secret
			return closed("%s (the expression fails on %s %s; check that its fields exist)", gate.Message, gate.Object.Kind, object.GetName())
		case result != types.True:
			return closed("%s (%s %s)", gate.Message, gate.Object.Kind, object.GetName())
		}
	}

	return nodeops.Blocker{}
}

func compileGate(expression string) (cel.Program, error) {
	environment, err := cel.NewEnv(cel.Variable("object", cel.DynType))
	if err != nil {
		return nil, err
	}

	ast, issues := environment.Compile(expression)
	if issues.Err() != nil {
		return nil, issues.Err()
	}

	return environment.Program(ast, cel.CostLimit(gateCostLimit))
}

// Deletion is a Machine that is being deleted while gates hold deletions.
type Deletion struct {
	Machine string

	// Held is true while it has the gates' deletion hook, and Leased if it has a lease entry.
	Held, Leased bool

	// NeedsLease is true if its deletion waits for a lease entry, because it has an etcd member or storage hooks.
	NeedsLease bool

	// Dead is true if its Node is not ready.
	Dead bool
}

// NextDeletion returns the held Machine to release once the gates are open. If awaited is set, that Machine must finish first, so that
// the gates reflect one disruption before the next. A dead Machine awaits none, because the others may be waiting for its removal.
func NextDeletion(deletions []Deletion, rebooting string) (next, awaited string) {
	deletions = slices.SortedFunc(slices.Values(deletions), func(a, b Deletion) int {
		return cmp.Or(trueFirst(a.Held, b.Held), trueFirst(a.Dead, b.Dead), trueFirst(a.Leased, b.Leased), strings.Compare(a.Machine, b.Machine))
	})

	if len(deletions) == 0 || !deletions[0].Held {
		return "", ""
	}

	first := deletions[0]
	if first.Dead {
		return first.Machine, ""
	}

	for _, other := range deletions {
		if waitsForFirst := first.Leased && other.NeedsLease && !other.Leased; !other.Held && !waitsForFirst {
			return first.Machine, other.Machine
		}
	}

	return first.Machine, rebooting
}
