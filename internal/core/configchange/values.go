// SPDX-License-Identifier: Apache-2.0

package configchange

import (
	"fmt"
	"reflect"
	"slices"
	"sync"

	"github.com/siderolabs/talos/pkg/machinery/config/config"

	"github.com/maesh-dev/ichor/internal/core/version"
)

// values are the results of machinery's accessors, by path: "/K8sKubeletConfig/ExtraArgs/v". They hold secrets. Talos
// reads a config only through these, which apply defaults, parse units, and choose a legacy field or its document.
type values map[string]any

// readElsewhere are the accessors whose results another one repeats, or that Talos later combines or completes.
var readElsewhere = []string{
	"/Machine/Sysctls", "/Machine/Sysfs", "/Machine/Udev", "/Machine/Env", "/Environment", "/UnattendedInstallConfig",
	"/UserVolumeConfigs", "/RawVolumeConfigs", "/SwapVolumeConfigs",
}

func valuesOf(c config.Config, talos version.Talos) values {
	v := values{}
	v.read("", reflect.ValueOf(&c).Elem())
	v.read("/Volumes", reflect.ValueOf(volumesOf(c, talos)))
	v.read("/Env", reflect.ValueOf(c.Machine().Env()))
	v.read("/Env", reflect.ValueOf(c.Environment().Variables()))
	v.readInstall(c)
	v.readEncryption(c)

	// The legacy kubelet section always yields this config, but Talos ignores an empty one.
	delete(v, "/K8sCredentialProviderConfig")

	if v["/NetworkHostnameConfig/Hostname"] != "" {
		delete(v, "/NetworkHostnameConfig/AutoHostname")
	}

	return v
}

// installValuesOf returns only the install settings of valuesOf, which is much slower.
func installValuesOf(c config.Config) values {
	install := c.Machine().Install()

	v := values{}
	v.read("/Machine/Install", reflect.ValueOf(&install).Elem())
	v.readInstall(c)

	return v
}

// readInstall stores the install settings under the same paths, whether machine.install or a document sets them.
func (v values) readInstall(c config.Config) {
	const disk = "/Machine/Install/Disk"

	delete(v, "/Machine/Install/DiskMatchExpression")

	if selector, err := c.Machine().Install().DiskMatchExpression(); err == nil && selector != nil {
		v[disk] = selector.String()
	} else {
		v[disk] = fmt.Sprintf("disk.dev_path == %q", v[disk])
	}

	if install := c.UnattendedInstallConfig(); install != nil {
		v[disk] = install.VolumeSelector().String()
		v["/Machine/Install/Image"] = install.InstallerImage()
		v["/Machine/Install/Zero"] = install.VolumeWipe()
		v["/Machine/Install/GrubUseUKICmdline"] = true
	}
}

// read stores a value under its path, descending into lists, maps and the results of an interface's methods.
func (v values) read(path string, value reflect.Value) {
	switch kind, of := value.Kind(), value.Type(); {
	case kind == reflect.Interface && value.IsNil(), kind == reflect.Slice && value.Len() == 0, slices.Contains(readElsewhere, path):
	case v.readMeaning(path, value):
	case kind == reflect.Interface && of.NumMethod() > 0:
		v[path] = true
		value = withCompiledDefaults(value)

		for _, method := range accessorsOf(of) {
			v.call(path+"/"+method.Name, value.Method(method.Index))
		}
	case kind == reflect.Slice && of.Elem().Kind() == reflect.Interface:
		for i, item := range value.Seq2() {
			v.read(fmt.Sprintf("%s/%d%s", path, i.Int(), nameOf(item)), item)
		}
	case kind == reflect.Map:
		for key, item := range value.Seq2() {
			v.read(fmt.Sprintf("%s/%v", path, key), item)
		}
	case of == reflect.TypeFor[volume]():
		for field, item := range value.Fields() {
			v.read(path+"/"+field.Name, item)
		}
	default:
		v[path] = value.Interface()
	}
}

// call reads the result of an accessor. Some panic if a required field is missing, which leaves their value unset.
func (v values) call(path string, method reflect.Value) {
	defer func() { _ = recover() }()

	v.read(path, method.Call(nil)[0])
}

// accessors holds the result of accessorsOf for each of machinery's interfaces.
var accessors sync.Map

// accessorsOf returns the methods of an interface that take nothing and return a value.
func accessorsOf(of reflect.Type) []reflect.Method {
	known, found := accessors.Load(of)
	if !found {
		known = slices.DeleteFunc(slices.Collect(of.Methods()), func(method reflect.Method) bool {
			return method.Type.NumIn() > 0 || method.Type.NumOut() == 0
		})
		accessors.Store(of, known)
	}

	methods, _ := known.([]reflect.Method)

	return methods
}

// nameOf returns ":NAME" for a named document, or "". It keeps different documents at the same list position apart.
func nameOf(item reflect.Value) string {
	if named, ok := reflect.TypeAssert[config.NamedDocument](item); ok {
		return ":" + named.Name()
	}

	return ""
}

func (v values) differences(other values) []string {
	var paths []string

	for path, value := range v {
		if !reflect.DeepEqual(value, other[path]) {
			paths = append(paths, path)
		}
	}

	for path, value := range other {
		if _, compared := v[path]; !compared && value != nil {
			paths = append(paths, path)
		}
	}

	return paths
}
