// SPDX-License-Identifier: Apache-2.0

package up

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/maesh-dev/ichor/internal/cli/upstate/local"
)

const watchPeriodFlag = "--operation-watch-period"

func (o Options) managerFlags() local.ManagerFlags {
	flags := o.Flags
	if o.WatchAll {
		flags.ControlPlane = append([]string{watchPeriodFlag + "=" + o.WatchPeriod.String()}, flags.ControlPlane...)
	}

	return flags
}

// checkFlags rejects invalid flags, including the managers', before the run stores the folder.
func (o Options) checkFlags(ctx context.Context) error {
	if o.Timeout <= 0 && !o.Watch && !o.DryRun {
		return fmt.Errorf("--timeout is %s: set a positive duration, such as 30m", o.Timeout)
	}

	err := o.Components.CheckFlags(ctx, o.managerFlags())
	if err != nil && o.WatchAll {
		return errors.New(strings.ReplaceAll(err.Error(), watchPeriodFlag, "--take-back-period"))
	}

	return err
}
