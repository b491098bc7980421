// SPDX-License-Identifier: Apache-2.0

package talossim

import (
	"github.com/siderolabs/talos/pkg/machinery/role"
)

// mayCall reports whether a caller may use a method, which is named as in Call. Source: Talos,
// internal/app/machined/pkg/system/services/machined.go.
func mayCall(method string, roles role.Set) bool {
	allowed := []role.Role{role.Admin}

	switch method {
	case "ApplyConfiguration", "StorageService/BlockDeviceWipe": // The method itself limits readers to maintenance mode.
		allowed = append(allowed, role.Reader)
	case "Reboot", "Shutdown", "ServiceRestart", "ImagePull", "ImageService/Pull", "EtcdAlarmDisarm", "EtcdDefragment":
		allowed = append(allowed, role.Operator)
	case "Version", "ServiceList", "ImageList", "List", "Logs", "Containers", "TimeService/TimeCheck",
		"State/Get", "State/List", "State/Watch": // accessRule further restricts access by kind.
		allowed = append(allowed, role.Operator, role.Reader)
	case "EtcdMemberList", "EtcdStatus", "EtcdAlarmList":
		allowed = append(allowed, role.Operator, role.Reader, role.EtcdBackup)
	case "EtcdSnapshot":
		allowed = append(allowed, role.Operator, role.EtcdBackup)
	}

	return roles.IncludesAny(role.MakeSet(allowed...))
}
