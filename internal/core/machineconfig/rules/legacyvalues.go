// SPDX-License-Identifier: Apache-2.0

package rules

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"

	"github.com/go-openapi/jsonpointer"
	"github.com/siderolabs/talos/pkg/machinery/config/config"
	"github.com/siderolabs/talos/pkg/machinery/config/types/k8s"
	"github.com/siderolabs/talos/pkg/machinery/config/types/runtime"
	"github.com/siderolabs/talos/pkg/machinery/config/types/v1alpha1"
	"github.com/siderolabs/talos/pkg/machinery/constants"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/merge"
)

// legacyLinks applies the link document checks to legacy interfaces.
func (s *valueChecker) legacyLinks(document *v1alpha1.Config) {
	for i, device := range legacyDevices([]config.Document{document}) {
		at := fmt.Sprintf("/machine/network/interfaces/%d", i)

		s.reference(at+"/interface", device.DeviceInterface)
		s.mtu(at+"/mtu", int64(device.DeviceMTU))
		s.legacyRoutes(at, device.DeviceRoutes)

		for j, vlan := range device.DeviceVlans {
			at := fmt.Sprintf("%s/vlans/%d", at, j)
			s.mtu(at+"/mtu", int64(vlan.VlanMTU))
			s.legacyRoutes(at, vlan.VlanRoutes)

			if vlan.VlanID < 1 || vlan.VlanID > 4094 {
				s.add(at+"/vlanId", fmt.Errorf("is %d, but a VLAN ID must be from 1 to 4094", vlan.VlanID))
			}
		}
	}
}

// legacyRoutes checks the routes of a legacy interface. It ignores parse errors, which Talos reports.
func (s *valueChecker) legacyRoutes(at string, routes []*v1alpha1.Route) {
	for i, route := range routes {
		destination, _ := netip.ParsePrefix(route.RouteNetwork)
		gateway, _ := netip.ParseAddr(route.RouteGateway)
		source, _ := netip.ParseAddr(route.RouteSource)

		s.route(fmt.Sprintf("%s/routes/%d", at, i), destination, gateway, source)
	}
}

// bindOptions lists the valid bind mount options.
var bindOptions = []string{
	"bind", "rbind", "ro", "rw", "rro", "private", "rprivate", "shared", "rshared", "slave", "rslave", "unbindable", "runbindable", "suid", "nosuid",
	"dev", "nodev", "exec", "noexec", "atime", "noatime", "diratime", "nodiratime", "relatime", "norelatime", "strictatime", "nostrictatime",
	"sync", "async", "dirsync", "idmap", "ridmap", "nosymfollow", "symfollow", "defaults",
}

// legacyValues checks the settings that exist only in the legacy document.
func (s *valueChecker) legacyValues(machine *v1alpha1.MachineConfig, cluster *v1alpha1.ClusterConfig) {
	for i, mount := range orEmpty(machine.MachineKubelet).KubeletExtraMounts {
		s.extraMount(fmt.Sprintf("/machine/kubelet/extraMounts/%d", i), mount)
	}

	if install := machine.MachineInstall; install != nil && install.InstallDisk != "" && !isDevice(install.InstallDisk) {
		s.add("/machine/install/disk", errors.New("is not a device path, and Talos would not be installed: use an absolute path, such as /dev/sda"))
	}

	for pointer, volume := range podVolumes(cluster) {
		s.absolutePath(pointer+"/hostPath", volume.VolumeHostPath)
		s.absolutePath(pointer+"/mountPath", volume.VolumeMountPath)
	}

	for i, disk := range machine.MachineDisks {
		s.disk(fmt.Sprintf("/machine/disks/%d", i), disk)
	}

	for i, profile := range machine.MachineSeccompProfiles {
		if name := profile.MachineSeccompProfileName; name == "" || path.Base(name) != name || strings.Trim(name, ".") == "" {
			s.add(fmt.Sprintf("/machine/seccompProfiles/%d/name", i), errors.New("is not a valid file name for the profile: use a name such as audit.json"))
		}
	}

	if cluster.ProxyConfig != nil && !slices.Contains([]string{"", "iptables", "ipvs", "nftables"}, cluster.ProxyConfig.ModeConfig) {
		s.add("/cluster/proxy/mode", fmt.Errorf("is %q, and kube-proxy would not start: use nftables, iptables or ipvs", cluster.ProxyConfig.ModeConfig))
	}

	for i, manifest := range cluster.ExtraManifests {
		if manifest == "" || strings.ContainsAny(manifest, " \t\r\n") {
			s.add(fmt.Sprintf("/cluster/extraManifests/%d", i), errors.New("is not a URL, so the manifest would not be fetched: write it as https://example.com/manifest.yaml"))
		}
	}
}

func (s *valueChecker) extraMount(at string, mount v1alpha1.ExtraMount) {
	if !path.IsAbs(mount.Destination) {
		s.add(at+"/destination", errors.New("is not an absolute path, and the kubelet would not start: start it with /"))
	}

	if mount.Type != "bind" && !slices.Contains(mount.Options, "bind") && !slices.Contains(mount.Options, "rbind") {
		return // The other checks apply only to bind mounts.
	}

	switch clean := path.Clean(mount.Source); {
	case !path.IsAbs(mount.Source):
		s.add(at+"/source", errors.New("is not an absolute path, and the kubelet would not start: start it with /"))
	case s.onTalos && isReadOnly(clean):
		s.add(at+"/source", fmt.Errorf("%q does not exist and cannot be created on Talos' read-only file system, so the kubelet would not start: "+
			"use a directory under /var, such as /var/mnt/data", mount.Source))
	}

	for i, option := range mount.Options {
		if !slices.Contains(bindOptions, option) {
			s.add(fmt.Sprintf("%s/options/%d", at, i), fmt.Errorf("%q is not a bind mount option, so the kubelet would not start: common options are bind, rshared, rw and ro", option))
		}
	}
}

func (s *valueChecker) disk(at string, disk *v1alpha1.MachineDisk) {
	if disk.DeviceName != "" && !isDevice(disk.DeviceName) {
		s.add(at+"/device", errors.New("is not a device path: use an absolute path, such as /dev/sdb"))
	}

	for i, partition := range disk.DiskPartitions {
		pointer := fmt.Sprintf("%s/partitions/%d/mountpoint", at, i)

		switch reserved, overlaps := overlapsReservedPath(partition.DiskMountPoint); {
		case partition.DiskMountPoint == "":
		case path.Clean(partition.DiskMountPoint) == constants.EtcdDataPath:
			s.add(pointer, withRule(DataLoss, fmt.Errorf("%q would hide the data that etcd already has there: set it only on new machines", partition.DiskMountPoint)))
		case overlaps:
			s.add(pointer, withRule(ClusterSecret, fmt.Errorf("%q would hide %s, which is reserved for Talos: use a dedicated directory, such as /var/mnt/data", partition.DiskMountPoint, reserved)))
		case !strings.HasPrefix(path.Clean(partition.DiskMountPoint), "/var/"):
			s.add(pointer, fmt.Errorf("%q is not under /var, and Talos' file system is read-only elsewhere: such as /var/mnt/data", partition.DiskMountPoint))
		}
	}
}

func (s *valueChecker) variables(document config.Document) {
	checkField := func(pointer string, env map[string]string, valid func(string) bool) {
		for _, name := range slices.Sorted(maps.Keys(env)) {
			if !valid(name) {
				s.add(pointer+"/"+jsonpointer.Escape(name), errors.New("is not a valid environment variable name: use letters, digits and '_', and do not start with a digit"))
			}
		}
	}

	ofPod := func(name string) bool { return len(validation.IsEnvVarName(name)) == 0 }

	switch typed := document.(type) {
	case *k8s.KubeAPIServerConfigV1Alpha1:
		checkField("/env", typed.PodEnv, ofPod)
	case *k8s.KubeControllerManagerConfigV1Alpha1:
		checkField("/env", typed.PodEnv, ofPod)
	case *k8s.KubeSchedulerConfigV1Alpha1:
		checkField("/env", typed.PodEnv, ofPod)
	case *v1alpha1.Config:
		machine, cluster := merge.Legacy([]config.Document{typed})
		checkField("/machine/env", machine.MachineEnv, runtime.POSIX1EnvKeyRegex.MatchString)
		checkField("/cluster/apiServer/env", orEmpty(cluster.APIServerConfig).EnvConfig, ofPod)
		checkField("/cluster/controllerManager/env", orEmpty(cluster.ControllerManagerConfig).EnvConfig, ofPod)
		checkField("/cluster/scheduler/env", orEmpty(cluster.SchedulerConfig).EnvConfig, ofPod)
	}
}

// talosRoot lists the top-level Talos directories that are populated or writable.
var talosRoot = []string{"bin", "boot", "dev", "etc", "lib", "lib64", "opt", "proc", "root", "run", "sbin", "sys", "system", "tmp", "usr", "var"}

// isReadOnly reports whether a path neither exists nor can be created on Talos.
func isReadOnly(name string) bool {
	first, _, _ := strings.Cut(strings.TrimPrefix(name, "/"), "/")

	return first != "" && !strings.HasPrefix(first, ".") && !slices.Contains(talosRoot, first)
}

func (s *valueChecker) absolutePath(pointer, name string) {
	if name != "" && !path.IsAbs(name) {
		s.add(pointer, errors.New("is not an absolute path: start it with /"))
	}
}
