// SPDX-License-Identifier: Apache-2.0

package longhorn

import (
	"fmt"

	"github.com/maesh-dev/ichor/internal/core/storage"
)

func pass() storage.VolumeVerdict { return storage.VolumeVerdict{Result: storage.ResultOK} }

func warn(detail string) storage.VolumeVerdict {
	return storage.VolumeVerdict{Result: storage.ResultOK, Detail: detail}
}

func deny(reason storage.Reason, format string, arguments ...any) storage.VolumeVerdict {
	return storage.VolumeVerdict{Result: storage.ResultBlocked, Reason: reason, Detail: fmt.Sprintf(format, arguments...)}
}

// pending blocks until Longhorn finishes work that needs no action from the user.
func pending(reason storage.Reason, detail string) storage.VolumeVerdict {
	return storage.VolumeVerdict{Result: storage.ResultBlocked, Reason: reason, Detail: detail, Evictable: true}
}
