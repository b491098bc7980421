// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	"golang.org/x/text/encoding/unicode"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

func checkStorage(input, arguments string) (code int, stdout, stderr string) {
	return runWithInput(input, strings.Fields("storage check -f - --node a "+arguments)...)
}

func volumeOn(nodes ...string) *longhornsim.VolumeBuilder {
	return longhornsim.NewVolume("data").Claim("default", "pg").On(nodes...)
}

// storageDump returns the YAML dump of nodes a, b and c with one volume. change edits the objects, and Longhorn does not react.
func storageDump(g Gomega, volume *longhornsim.VolumeBuilder, change func(*model.State)) string {
	state, err := longhornsim.Offline([]string{"a", "b", "c"}, volume)
	g.Expect(err).NotTo(HaveOccurred())

	if change != nil {
		change(state)
	}

	data, err := longhornsim.Dump(state)
	g.Expect(err).NotTo(HaveOccurred())
	data, err = yaml.JSONToYAML(data)
	g.Expect(err).NotTo(HaveOccurred())

	return string(data)
}

func editReplica(node string, edit func(*model.State, *lh.Replica)) func(*model.State) {
	return func(s *model.State) {
		for _, r := range s.Replicas {
			if r.Spec.NodeID == node {
				edit(s, r)
			}
		}
	}
}

func replicaMode(node string, mode lh.ReplicaMode) func(*model.State) {
	return editReplica(node, func(s *model.State, r *lh.Replica) {
		if s.Engines["data-e-0"].Status.ReplicaModeMap[r.Name] = mode; mode == lh.ModeWO {
			r.Spec.HealthyAt = ""
		}
	})
}

func editDisk(node string, edit func(*lh.DiskSpec)) func(*model.State) {
	return func(s *model.State) {
		for name, disk := range s.Nodes[node].Spec.Disks {
			edit(&disk)
			s.Nodes[node].Spec.Disks[name] = disk
		}
	}
}

// storage check decides from a dump of Longhorn's objects whether node a, of the nodes a, b and c, can be rebooted or
// deleted. Each case gives a volume with the nodes of its replicas, a change to the cluster, the arguments after --for,
// and the expected result. The exit code must match the verdict.
func TestStorageCheckReportsWhetherANodeCanBeDisrupted(t *testing.T) {
	type state = model.State

	down := func(node string) func(*state) {
		return func(s *state) { s.KubeNodes[node].Status.Conditions[0].Status = corev1.ConditionUnknown }
	}
	setting := func(name, value string) func(*state) { return func(s *state) { s.Settings[name] = value } }
	drained := func(s *state) {
		s.KubeNodes["a"].Spec.Unschedulable = true
		delete(s.Pods, model.InstanceManagerName("a", lh.DataEngineV1))
		s.Settle()
	}
	image := func(nodes ...string) func(*state) {
		return func(s *state) { NewWithT(t).Expect(s.AddBackingImage("base", 1<<30, nodes)).To(Succeed()) }
	}
	sharded := func(parity int) func(*state) {
		return func(s *state) {
			clear(s.Replicas)
			s.Volumes["data"].Spec.DataLayout = &lh.DataLayout{Type: lh.LayoutSharded}
			s.ShardGroups["data"] = &lh.ShardGroup{
				ObjectMeta: metav1.ObjectMeta{Name: "data"},
				Spec:       lh.ShardGroupSpec{VolumeName: "data", DataChunks: 3 - parity, ParityChunks: parity}, Status: lh.ShardGroupStatus{State: "healthy"},
			}

			for node := range s.Nodes {
				s.Shards[node] = &lh.Shard{
					ObjectMeta: metav1.ObjectMeta{Name: node}, Spec: lh.ShardSpec{ShardGroupName: "data", NodeID: node}, Status: lh.ShardStatus{State: "normal"},
				}

				for _, disk := range s.Nodes[node].Status.DiskStatus {
					clear(disk.ScheduledReplica)
				}
			}
		}
	}
	competing := func(s *state) {
		NewWithT(t).Expect(s.AddVolume(model.VolumeSpec{Name: "second", Spec: s.Volumes["data"].Spec, On: []string{"a", "b"}})).To(Succeed())
		editDisk("c", func(d *lh.DiskSpec) { d.StorageReserved = 85 << 30 })(s)
	}
	three := volumeOn("a", "b", "c").AttachedTo("b")
	two := volumeOn("a", "b").AttachedTo("b")
	one := volumeOn("a")

	for name, test := range map[string]struct {
		volume    *longhornsim.VolumeBuilder
		change    func(*state)
		arguments string
		want      string // verdict, reasons, and eviction unless it is NotNeeded
	}{
		"all replicas healthy":              {three, nil, "reboot", "ok"},
		"another replica failed":            {three, replicaMode("c", lh.ModeERR), "reboot", "blocked VolumeDegraded"},
		"another replica failed, minimum 1": {three, replicaMode("c", lh.ModeERR), "reboot --min-healthy-elsewhere 1", "ok"},
		"the only other replica failed":     {two, replicaMode("b", lh.ModeERR), "reboot", "blocked NoHealthyReplicaElsewhere"},
		"own replica failed":                {three, replicaMode("a", lh.ModeERR), "reboot", "ok"},
		"rebuilding here":                   {three, replicaMode("a", lh.ModeWO), "reboot", "ok"},
		"rebuilding elsewhere":              {three, replicaMode("c", lh.ModeWO), "reboot", "blocked RebuildInProgress"},
		"own node down":                     {three, down("a"), "reboot", "ok"},
		"other node down":                   {three, down("c"), "reboot", "blocked ReplicaNodeNotReady"},
		"other node cordoned":               {two, func(s *state) { s.KubeNodes["b"].Spec.Unschedulable = true }, "reboot", "blocked ReplicaNodeUnschedulable"},
		"other node disrupted":              {three, nil, "reboot --disrupted b", "blocked ReplicaNodeDisrupted"},
		"other disk evicting":               {two, editDisk("b", func(d *lh.DiskSpec) { d.EvictionRequested = true }), "reboot", "blocked ReplicaEvicting"},
		"other replica terminating": {
			two, editReplica("b", func(_ *state, r *lh.Replica) { r.DeletionTimestamp = new(metav1.Unix(1, 0)) }), "reboot", "blocked NoHealthyReplicaElsewhere",
		},
		"colocated replicas":              {volumeOn("a", "b", "b"), nil, "reboot", "blocked ColocatedReplicas"},
		"detached and degraded":           {volumeOn("a", "b", "c").FailedOn("c"), nil, "reboot", "blocked VolumeDegraded"},
		"single replica":                  {volumeOn("a").AttachedTo("b"), nil, "reboot", "blocked OnlyReplicaOnNode"},
		"single replica in use":           {volumeOn("a").AttachedTo("b"), nil, "reboot --single-replica AllowStopped", "blocked OnlyReplicaOnNode"},
		"single replica stopped":          {one, nil, "reboot --single-replica AllowStopped", "ok"},
		"attached in the UI":              {volumeOn("a", "b", "c").AttachedInUI("a"), nil, "reboot", "blocked VolumeAttached"},
		"attached in the UI, delete":      {volumeOn("b", "c").AttachedInUI("a"), nil, "delete", "blocked VolumeAttached Infeasible"},
		"never used":                      {volumeOn("a").NeverUsed(), nil, "reboot", "ok"},
		"migration source":                {volumeOn("a", "b", "c").AttachedTo("a").MigratingTo("b"), nil, "reboot", "blocked VolumeMigrating"},
		"migration target":                {volumeOn("b", "c").AttachedTo("b").MigratingTo("a"), nil, "reboot", "blocked VolumeMigrating"},
		"expanding":                       {three, func(s *state) { s.Volumes["data"].Status.ExpansionRequired = true }, "reboot", "blocked VolumeBusy"},
		"faulted":                         {two, func(s *state) { s.Volumes["data"].Status.Robustness = lh.RobustnessFaulted }, "reboot", "blocked VolumeFaulted"},
		"only the share manager":          {volumeOn("b", "c").Shared().AttachedTo("a"), nil, "reboot", "ok"},
		"sharded":                         {one, sharded(1), "reboot", "ok"},
		"sharded, two nodes":              {one, sharded(1), "reboot --disrupted b", "blocked ShardGroupNotTolerant"},
		"reboot with eviction":            {two, nil, "reboot --strategy Evict", "blocked ReplicaOnNode Feasible"},
		"eviction, nothing to move":       {volumeOn("b", "c").AttachedTo("a"), replicaMode("c", lh.ModeERR), "reboot --strategy Evict --min-healthy-elsewhere 2", "blocked VolumeDegraded"},
		"eviction of a node that is down": {three, down("a"), "reboot --strategy Evict --disrupted b", "blocked ReplicaNodeDisrupted"},
		"empty node":                      {volumeOn("b", "c").AttachedTo("a"), nil, "delete", "ok"},
		"evictable":                       {one, nil, "delete", "blocked ReplicaOnNode Feasible"},
		"no spare node":                   {three, nil, "delete", "blocked NoNodeLeft Infeasible"},
		"no spare node, WaitHealthy":      {three, nil, "delete --strategy WaitHealthy", "ok"},
		"no spare node, soft affinity":    {three, setting(model.SettingReplicaSoftAffinity, "true"), "delete", "blocked ReplicaOnNode Feasible"},
		"no spare node for a shard":       {one, sharded(1), "delete", "blocked NoNodeLeft Infeasible"},
		"last copy, WaitHealthy":          {one, nil, "delete --strategy WaitHealthy --min-healthy-elsewhere 0", "blocked NoHealthyReplicaElsewhere Infeasible"},
		"space for one of two":            {two, competing, "delete", "blocked NoSpace ReplicaOnNode Infeasible"},
		"no matching tag":                 {volumeOn("a").Selects(nil, []string{"ssd"}), nil, "delete", "blocked TagMismatch Infeasible"},
		"no spare zone":                   {two, setting(model.SettingReplicaZoneSoftAffinity, "false"), "delete", "blocked ZoneAntiAffinity Infeasible"},
		"strict-local":                    {volumeOn("a").Locality(lh.DataLocalityStrictLocal), nil, "delete", "blocked StrictLocal Infeasible"},
		"rebuild limit 0":                 {two, setting(model.SettingConcurrentRebuildPerNode, "0"), "delete", "blocked RebuildLimitZero Infeasible"},
		"rebuild limit 0 for V1":          {two, setting(model.SettingConcurrentRebuildPerNode, `{"v1":"0","v2":"5"}`), "delete", "blocked RebuildLimitZero Infeasible"},
		"only backing image copy":         {volumeOn("b"), image("a"), "delete", "blocked BackingImageOnNode Feasible"},
		"backing image copied":            {volumeOn("b"), image("a", "b"), "delete", "ok"},
		"drained":                         {two, drained, "delete", "blocked WaitingForRebuild Feasible"},
		"drained with the last copy":      {one, drained, "delete", "blocked ReplicaStranded Infeasible"},
		"unreachable":                     {three, down("a"), "delete", "ok"},
		"unreachable with last copy":      {one, down("a"), "delete", "blocked NoHealthyReplicaElsewhere Infeasible"},
		"no Longhorn node":                {three, func(s *state) { delete(s.Nodes, "a") }, "reboot", "unknown DataIncomplete"},
		"no Longhorn node, delete":        {three, func(s *state) { delete(s.Nodes, "a") }, "delete", "unknown DataIncomplete Infeasible"},
		"no other Longhorn node":          {three, func(s *state) { delete(s.Nodes, "c") }, "reboot", "unknown DataIncomplete"},
		"no Kubernetes Node":              {three, func(s *state) { delete(s.KubeNodes, "c") }, "reboot", "unknown DataIncomplete"},
		"no engines":                      {three, func(s *state) { clear(s.Engines) }, "reboot", "unknown DataIncomplete"},
		"no replicas":                     {three, func(s *state) { clear(s.Replicas) }, "reboot", "unknown DataIncomplete"},
		"no volumes":                      {three, func(s *state) { clear(s.Volumes) }, "reboot", "unknown DataIncomplete"},
		"no volumes or replicas":          {three, func(s *state) { clear(s.Volumes); clear(s.Replicas) }, "reboot", "unknown DataIncomplete"},
		"no instance managers":            {three, func(s *state) { clear(s.InstanceManagers) }, "reboot", "unknown DataIncomplete"},
		"no shards":                       {one, func(s *state) { sharded(1)(s); clear(s.Shards) }, "reboot", "unknown DataIncomplete"},
		"misspelled node":                 {three, nil, "reboot --node z", "unknown DataIncomplete"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)
			code, stdout, stderr := checkStorage(storageDump(g, test.volume, test.change), "-o json --for "+test.arguments)

			var report struct {
				Verdict, Eviction string
				Reasons           []string
			}

			g.Expect(json.Unmarshal([]byte(stdout), &report)).To(Succeed(), stderr)

			got := strings.Join(slices.Concat([]string{report.Verdict}, report.Reasons, []string{report.Eviction}), " ")
			g.Expect(strings.TrimSuffix(got, " NotNeeded")).To(Equal(test.want), stdout)
			g.Expect(code).To(Equal(map[string]int{"ok": 0, "blocked": 1, "unknown": 3}[report.Verdict]))
		})
	}
}

// Scripts depend on the JSON format. The dump has the volume "data" of claim default/pg, with replicas on a and b, and
// the check is for node a.
func TestStorageCheckPrintsItsResultAsJSON(t *testing.T) {
	g := NewWithT(t)
	_, stdout, _ := checkStorage(storageDump(g, volumeOn("a", "b"), nil), "--for reboot -o json")
	g.Expect(stdout).To(MatchJSON(`{"node":"a","operation":"reboot","verdict":"ok","reasons":[],"eviction":"NotNeeded","warnings":[],
		"volumes":[{"name":"data","namespace":"default","pvc":"pg","verdict":"ok","reason":"","detail":""}]}`))
}

// Node a has a volume's only replica, so its deletion is blocked (exit code 1) whenever the dump is readable. Unusable
// input is a usage error (2), and an unsupported Longhorn version is unknown (3). Each case gives the input, extra
// arguments, the exit code and part of the output.
func TestStorageCheckAcceptsOrExplainsEachInputFormat(t *testing.T) {
	g := NewWithT(t)
	dump := storageDump(g, volumeOn("a"), nil)
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(dump, "\n", "\r\n"))
	g.Expect(err).NotTo(HaveOccurred())

	for name, test := range map[string]struct {
		input, arguments string
		code             int
		want             string
	}{
		"PowerShell":        {utf16, "", 1, "claim default/pg (volume data)"},
		"empty documents":   {"---\n# dump\n---\n" + dump + "---\n", "", 1, "eviction is feasible"},
		"topology":          {strings.Replace(dump, "numberOfReplicas: 1", "numberOfReplicas: 1\n    topologyRequirement: [{zone: z1}]", 1), "", 1, "TopologyMismatch"},
		"other API version": {strings.ReplaceAll(dump, "v1beta2", "v1beta1"), "", 3, "longhorn.io/v1beta1"},
		"empty":             {"", "", 2, "standard input: contains no objects"},
		"truncated":         {dump[:strings.LastIndex(dump, "- apiVersion")], "", 2, "complete output"},
		"table":             {"NAME STATUS\na Ready\n", "", 2, "kubectl get -o yaml"},
		"two dumps":         {dump + "---\n" + dump, "", 2, "appears twice"},
		"wrong type":        {strings.Replace(dump, "numberOfReplicas: 1", "numberOfReplicas: one", 1), "", 2, "spec.numberOfReplicas"},
		"wrong operation":   {dump, "--for drain", 2, "must be reboot or delete"},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			code, stdout, stderr := checkStorage(test.input, "--for delete "+test.arguments)
			g.Expect(stdout+stderr).To(ContainSubstring(test.want), name)
			g.Expect(code).To(Equal(test.code), name)
		})
	}
}

// storage check must recognize states that real Longhorn 1.12.1 produced: stopped managers, a disk that was wiped under
// its replicas, and a volume that is being attached. Each case gives a dump, the arguments after --node, the exit code
// and a pattern for the output. The dumps lack Longhorn's settings and most fields of Kubernetes' own kinds, and in
// standby.json a volume was edited to be a standby volume.
func TestStorageCheckEvaluatesDumpsOfRealLonghorn(t *testing.T) {
	const staleReplicas = "give up the replicas on disk da99b4.* storage check --node lab-worker-2 --for delete\n"

	for _, test := range []struct {
		dump, arguments string
		code            int
		want            string
	}{
		{"managers-down", "lab-worker-1 --for reboot", ExitUnknown, "be: .* longhorn-manager is not running on node lab-worker-1"},
		{"managers-down", "lab-worker-1 --for delete --strategy WaitHealthy", ExitUnknown, "LonghornManagerDown"},
		{"managers-down", "lab-cp-1 --for reboot", ExitFine, "reboot: ok\n$"},
		{"same-name-new-disk", "lab-worker-1 --for reboot", ExitFindings, "d3: .*" + staleReplicas},
		{"disk-added-again", "lab-worker-1 --for reboot", ExitFindings, "d3: .*" + staleReplicas},
		{"disk-added-again", "lab-worker-2 --for reboot", ExitFine, "Warning: a Longhorn disk was wiped .*" + staleReplicas},
		{"standby", "lab-worker-1 --for reboot", ExitFine, "Warning: A drain must leave the instance managers running.* a3 is a standby volume"},
		{"attaching", "lab-worker-4 --for delete", ExitFindings, "VolumeBusy: sl: waiting for its attachment(?s:.*)none of Longhorn's pods"},
	} {
		t.Run(test.dump, func(t *testing.T) {
			g := NewWithT(t)
			code, stdout, stderr := checkStorage(textOf(t, "testdata/longhorn/"+test.dump+".json"), "--node "+test.arguments)
			g.Expect(stdout+stderr).To(MatchRegexp(test.want), test.dump)
			g.Expect(code).To(Equal(test.code), test.dump)
		})
	}
}

// The same cluster is given as appended kubectl output, as a whole support bundle, and as parts of that bundle. Each
// must yield the same verdict and warning.
func TestStorageCheckReadsDumpsAndSupportBundles(t *testing.T) {
	const (
		bundle = "load/dump/testdata/support-bundle"
		nodes  = bundle + "/yamls/cluster/v1/nodes.yaml"
	)

	for _, files := range []string{"load/dump/testdata/appended-dump.yaml", bundle, bundle + "/yamls", nodes + " -f " + bundle + "/yamls/namespaced"} {
		t.Run(files, func(t *testing.T) {
			g := NewWithT(t)
			stdout, stderr := exits(g, ExitFine, strings.Fields("storage check --node w1 --for reboot -f "+files)...)
			g.Expect(stdout+stderr).To(MatchRegexp("^Node w1, reboot: ok\n  Warning: The dump has none of Longhorn's pods.*\n$"), files)
		})
	}
}
