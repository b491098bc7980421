// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package providers_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/process"
	"github.com/maesh-dev/ichor/test/framework/builder"
	"github.com/maesh-dev/ichor/test/framework/scenario"
	"github.com/maesh-dev/ichor/test/sim/talossim"
)

const (
	guestAgent = "siderolabs/vmtoolsd-guest-agent"
	vCenter    = "127.0.0.1:8989"

	// noAddress takes the place of an empty list, which vcsim cannot set. The provider drops it in ErrOnLocalOnlyIPAddr.
	noAddress = "0.0.0.0"
)

// vSphere runs a simulated machine for each VM that is powered on in vcsim.
type vSphere struct {
	*hardware

	home string

	// uuids and reported hold the BIOS UUID and the guest's address of each VM that has ever booted.
	uuids, reported map[string]string
}

func startVSphere(c *cluster) infrastructure {
	v := &vSphere{hardware: c.hardware, home: c.t.TempDir(), uuids: map[string]string{}, reported: map[string]string{}}

	vcsim, err := process.Start(c.Ctx, c.LogDir(), process.Program{
		Name: "vcsim", Path: input("vcsim"), Grace: time.Second,
		Args: []string{"-l", vCenter, "-username=user", "-password=pass", "-api-version=8.0", "-autostart=false", "-standalone-host=0", "-host=2"},
	})
	c.Expect(err).NotTo(HaveOccurred())
	c.t.Cleanup(func() { c.Expect(vcsim.Stop()).To(Succeed()) })

	var certificate string

	c.Eventually(func() (err error) {
		certificate, err = v.govc(c.Ctx, "about.cert", "-thumbprint")

		return err
	}, time.Minute).Should(Succeed())

	c.variables = append(c.variables, "VSPHERE_SERVER="+vCenter, "VSPHERE_TLS_THUMBPRINT="+strings.Fields(certificate)[1],
		"VSPHERE_DATACENTER=DC0", "VSPHERE_DATASTORE=LocalDS_0", "VSPHERE_FOLDER=/DC0/vm", "VSPHERE_RESOURCE_POOL=/DC0/host/DC0_C0/Resources",
		"VSPHERE_NETWORK=VM Network", "VSPHERE_TEMPLATE=DC0_C0_RP0_VM0", "VSPHERE_CCM_URL="+c.factory.URL+"/ccm.yaml")
	c.Create(builder.These{&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: scenario.Cluster + "-vsphere"}, StringData: map[string]string{"username": "user", "password": "pass"},
	}})

	return v
}

func (v *vSphere) govc(ctx context.Context, args ...string) (string, error) {
	command := exec.CommandContext(ctx, input("govc"), args...)
	command.Env = []string{"HOME=" + v.home, "GOVC_URL=https://user:pass@" + vCenter, "GOVC_INSECURE=true"}
	out, err := output(command)

	return string(out), err
}

func (v *vSphere) sync(ctx context.Context, _ client.Client) error {
	found, err := v.govc(ctx, "find", "/DC0/vm", "-type", "m", "-runtime.powerState", "poweredOn")
	if err != nil {
		return err
	}

	on := map[string]bool{}

	for vm := range strings.FieldsSeq(found) {
		name := path.Base(vm)
		on[name] = true

		if v.node(name) == nil {
			err = errors.Join(err, v.powerOn(ctx, name))
		}
	}

	for _, node := range v.Nodes() {
		if on[node.Name()] {
			err = errors.Join(err, v.report(ctx, node))
		} else {
			err = errors.Join(err, node.Destroy()) // The provider powers a VM off only to destroy it.
		}
	}

	return err
}

// powerOn boots from guestinfo.userdata. Source: Talos, platform/vmware, readConfigFromExtraConfig.
func (v *vSphere) powerOn(ctx context.Context, name string) error {
	var config struct {
		UUID        string
		ExtraConfig []struct{ Key, Value string }
	}

	text, err := v.govc(ctx, "collect", "-json", "-s", "/DC0/vm/"+name, "config")
	if err != nil {
		return err
	}

	if err := json.Unmarshal([]byte(text), &config); err != nil {
		return err
	}

	for _, option := range config.ExtraConfig {
		if option.Key == "guestinfo.userdata" {
			userData, err := base64.StdEncoding.DecodeString(option.Value)
			if err != nil {
				return err
			}

			v.uuids[name] = config.UUID

			return v.boot(ctx, name, address(len(v.uuids)), userData)
		}
	}

	return fmt.Errorf("VM %s has no guestinfo.userdata; vcsim before 0.55 drops it from a clone", name)
}

// report is the guest agent: a VM has an address only while the extension runs. Source: the provider's GetNetworkStatus
// reads guest.net, which vcsim sets in applyExtraConfig.
func (v *vSphere) report(ctx context.Context, node *talossim.Node) error {
	ip := noAddress
	if slices.Contains(node.Extensions(), guestAgent) {
		ip = node.Address()
	}

	if v.reported[node.Name()] == ip {
		return nil
	}

	_, err := v.govc(ctx, "vm.change", "-vm", node.Name(), "-e", "SET.guest.ipAddress="+ip)
	if err == nil {
		v.reported[node.Name()] = ip
	}

	return err
}

// providerID needs a VM of the Node's name, with an address. Source: cloud-provider-vsphere, NodeManager.DiscoverNode.
func (v *vSphere) providerID(_ context.Context, _ client.Client, node string) (string, error) {
	if ip := v.reported[node]; ip == "" || ip == noAddress {
		return "", fmt.Errorf("no VM reports an address for Node %s", node)
	}

	return "vsphere://" + v.uuids[node], nil
}

// vMotion moves every VM to the other host, and waits until its Node's label shows that.
func (c *cluster) vMotion() {
	workload := c.Workload()
	moved := map[string]string{}
	hosts := func() map[string]string {
		nodes := &corev1.NodeList{}
		found := map[string]string{}
		c.Expect(workload.List(c.Ctx, nodes)).To(Succeed())

		for _, node := range nodes.Items {
			found[node.Name] = node.Labels["node.cluster.x-k8s.io/esxi-host"]
		}

		return found
	}

	c.Eventually(hosts).Should(HaveEach(HavePrefix("DC0_C0_H")))
	c.changesNoNode(func() {
		for name, host := range hosts() {
			moved[name] = map[string]string{"DC0_C0_H0": "DC0_C0_H1", "DC0_C0_H1": "DC0_C0_H0"}[host]
			c.Expect(c.infrastructure.(*vSphere).govc(c.Ctx, "vm.migrate", "-host", moved[name], name)).Error().NotTo(HaveOccurred())
		}

		c.Eventually(hosts).Should(Equal(moved))
	})
}

// The shipped ClusterClass must work on vSphere once its simulated infrastructure templates are replaced with those of
// the vSphere template, as its header advises. The test makes that replacement, creates a cluster from the class,
// scales it and upgrades Kubernetes.
func TestClusterClass(t *testing.T) {
	if *providerName != "vsphere" {
		t.Skip("runs on vSphere")
	}

	c := newCluster(t)
	byKind := map[string]*unstructured.Unstructured{}
	for _, object := range c.generate("cluster-template-vsphere.yaml") {
		byKind[object.GetKind()] = object
	}

	shipped, err := os.ReadFile(templates + "sim/clusterclass-ichor.yaml")
	c.Expect(err).NotTo(HaveOccurred())

	class := c.decode(strings.NewReplacer(
		"infrastructure.ichor.maesh.dev/v1alpha1", byKind["VSphereCluster"].GetAPIVersion(), "kind: Sim", "kind: VSphere").Replace(string(shipped)))

	for _, object := range class {
		switch object.GetKind() {
		case "VSphereClusterTemplate":
			object.Object["spec"] = map[string]any{"template": map[string]any{"spec": byKind["VSphereCluster"].Object["spec"]}}
		case "VSphereMachineTemplate":
			object.Object["spec"] = byKind["VSphereMachineTemplate"].Object["spec"]
		}
	}

	// This also drops the variable talosVersion, which sets the image of simulated machines.
	topology := c.generate("sim/cluster-template-topology.yaml")[0]
	patch := byKind["TalosConfigPatch"]
	variable := map[string]any{"name": "controlPlanePatches", "value": []any{map[string]any{"name": patch.GetName()}}}
	c.Expect(unstructured.SetNestedSlice(topology.Object, []any{variable}, "spec", "topology", "variables")).To(Succeed())

	c.run(append(class, byKind["TalosClusterConfig"], patch, topology), "scale", "kubernetes-upgrade")
}
