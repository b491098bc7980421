// SPDX-License-Identifier: Apache-2.0

package longhorn_test

import (
	"testing"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/storage/longhorn"
	"github.com/maesh-dev/ichor/test/framework/check"
)

func allowStopped(c *cluster) {
	c.request.Policy.Reboot.SingleReplica = bootstrapv1.SingleReplicaAllowStopped
}

func allowStrictLocal(c *cluster) {
	c.request.Policy.Reboot.StrictLocal = bootstrapv1.StrictLocalAllowWithAcknowledgement
}

func acknowledge(names string) change {
	return annotated(bootstrapv1.AcknowledgeStrictLocalAnnotation, names)
}

func TestRebootNeedsHealthyReplicasElsewhere(t *testing.T) {
	three, two := all(data("a b c"), attached("b")), all(data("a b"), attached("b"))

	checkVerdicts(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"all replicas healthy":    {given{three}, "ok", ""},
		"own replica failed":      {given{three, failed("a")}, "ok", ""},
		"own node down":           {given{three, down("a")}, "ok", ""},
		"own node holds lease":    {given{three, disrupted("a")}, "ok", ""},
		"rebuilding here":         {given{three, rebuilding("a")}, "ok", "will be interrupted"},
		"unscheduled replica":     {given{two, wants(3), unscheduled("")}, "blocked VolumeDegraded", "check why it cannot"},
		"rebuilding elsewhere":    {given{three, rebuilding("c")}, "blocked RebuildInProgress", "rebuild to finish (40% copied)"},
		"one other failed":        {given{three, failed("c")}, "blocked VolumeDegraded", "has 1 of 2 required healthy replicas"},
		"the only other failed":   {given{two, failed("b")}, "blocked NoHealthyReplicaElsewhere", "wait for Longhorn to rebuild it"},
		"detached and degraded":   {given{data("a b c"), failed("c")}, "blocked VolumeDegraded", "let Longhorn rebuild it"},
		"detached, empty replica": {given{data("a b c"), empty("c")}, "blocked VolumeDegraded", "attach it"},
		"two share another node":  {given{data("a b b")}, "blocked ColocatedReplicas", "spread the replicas"},
		"two share this node":     {given{data("a a b")}, "blocked ColocatedReplicas", "spread the replicas"},
		"never attached":          {given{data("a"), empty("a")}, "ok", ""},
		"first attachment":        {given{data("a b"), attached("b"), empty("a"), empty("b")}, "blocked NoHealthyReplicaElsewhere", ""},
		"only an empty replica":   {given{data("a b"), empty("a"), down("b")}, "ok", ""},
		"volume is being deleted": {given{data("a"), edit(func(v *longhorn.Volume) { v.DeletionTimestamp = later })}, "ok", ""},
		"faulted":                 {given{two, faulted}, "blocked VolumeFaulted", "salvage"},
		"strategy None":           {given{data("a"), strategy("None")}, "ok", ""},

		"only the engine is here":           {given{data("b c"), attached("a")}, "ok", ""},
		"only the engine is here, degraded": {given{data("b c"), attached("a"), failed("b"), failed("c")}, "blocked NoHealthyReplicaElsewhere", ""},
		"only the engine is here, faulted":  {given{data("b c"), attached("a"), faulted}, "ok", ""},
		"only the engine is here, minimum":  {given{data("b"), attached("a"), minHealthy(2)}, "ok", ""},
	})
}

func TestNodeRepairIsBlockedByTheLastHealthyReplicaOfAnAttachedVolume(t *testing.T) {
	const last = "blocked NoHealthyReplicaElsewhere"

	two := all(data("a b"), attached("c"))

	checkVerdicts(t, (*longhorn.State).Repair, map[string]verdictCase{
		"degraded volume":             {given{data("a b c"), attached("b"), failed("c")}, "ok", ""},
		"last replica":                {given{two, failed("b")}, last, "stop the workload"},
		"other node is disrupted":     {given{two, disrupted("b")}, last, ""},
		"other node runs no replica":  {given{two, noInstanceManager("b")}, last, ""},
		"own node runs no replica":    {given{two, failed("b"), noInstanceManager("a")}, "ok", ""},
		"last replica, but detached":  {given{data("a b"), failed("b")}, "ok", ""},
		"last replica, strategy None": {given{two, failed("b"), strategy("None")}, "ok", ""},
	})
}

func TestRebootCountsOnlyUsableReplicas(t *testing.T) {
	const lost = "blocked NoHealthyReplicaElsewhere"

	two := all(data("a b"), attached("c"))
	stopped := engine(func(e *longhorn.Engine) { e.Status.CurrentState = "stopped" })
	noModes := engine(func(e *longhorn.Engine) { e.Status.ReplicaModeMap = nil })
	inState := func(state string) change { return edit(func(v *longhorn.Volume) { v.Status.State = state }) }

	checkVerdicts(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"node disrupted":      {given{two, disrupted("b")}, "blocked ReplicaNodeDisrupted", "operation on node b"},
		"node down":           {given{two, down("b")}, "blocked ReplicaNodeNotReady", "repair node b"},
		"Longhorn not ready":  {given{two, longhornNotReady("b", "")}, "blocked ReplicaNodeNotReady", "repair node b"},
		"node cordoned":       {given{two, cordoned("b")}, "blocked ReplicaNodeUnschedulable", "uncordon node b"},
		"disk not ready":      {given{two, diskConditions("b", notReady(""))}, "blocked ReplicaNodeNotReady", "disk of node b"},
		"disk removed":        {given{two, diskless("b")}, "blocked DiskChanged", "disk of node b"},
		"no instance manager": {given{two, noInstanceManager("b")}, "blocked ReplicaNodeNotReady", "instance manager of node b"},
		"node evicting":       {given{two, evicting("b")}, "blocked ReplicaEvicting", "eviction from node b"},

		"Node being deleted": {
			given{two, kubeNode("b", func(n *longhorn.KubernetesNode) { n.DeletionTimestamp = later })}, "blocked ReplicaNodeNotReady", "",
		},
		"instance manager of the other data engine": {
			given{two, edit(func(v *longhorn.Volume) { v.Spec.DataEngine = "v2" })}, "blocked ReplicaNodeNotReady", "instance manager",
		},
		"disk evicting":    {given{two, diskSpec("b", func(d *longhorn.DiskSpec) { d.EvictionRequested = true })}, "blocked ReplicaEvicting", ""},
		"replica evicting": {given{two, replica("b", func(r *longhorn.Replica) { r.Spec.EvictionRequested = true })}, "blocked ReplicaEvicting", ""},
		"replica inactive": {given{two, replica("b", func(r *longhorn.Replica) { r.Spec.Active = false })}, lost, ""},
		"replica deleted":  {given{two, replica("b", func(r *longhorn.Replica) { r.DeletionTimestamp = later })}, lost, ""},

		"the engine reports an error":     {given{two, mode("b", "ERR")}, lost, ""},
		"a running engine has no modes":   {given{two, noModes}, "blocked VolumeBusy", "attachment"},
		"a stopped engine has no modes":   {given{two, stopped, noModes}, "ok", ""},
		"a stopped engine saw an error":   {given{two, stopped, mode("b", "ERR")}, lost, ""},
		"a detached volume ignores modes": {given{two, mode("b", "ERR"), inState("detached")}, "ok", ""},
		"attaching without an engine":     {given{data("a b"), inState("attaching")}, "ok", ""},
	})
}

func TestReplicasRequiredForARebootDependOnTheNumberOfUsableStorageNodes(t *testing.T) {
	const oneOfTwo = "has 1 of 2 required healthy replicas on other nodes"

	// Each case leaves one healthy replica on another node, so the reboot is allowed only if the check requires just one such replica.
	degraded := all(data("a b"), wants(3))
	replaced := all(data("a b c"), deleted("c"))

	checkVerdicts(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"three storage nodes":            {given{degraded}, "blocked VolumeDegraded", oneOfTwo},
		"the third is down":              {given{degraded, down("c")}, "blocked VolumeDegraded", oneOfTwo},
		"the third was deleted":          {given{degraded, deleted("c")}, "ok", ""},
		"the third has no disk":          {given{degraded, diskless("c")}, "ok", ""},
		"the third's disk is disabled":   {given{degraded, labeled("c"), diskDisabled("c")}, "ok", ""},
		"the third is disabled":          {given{degraded, schedulingDisabled("c")}, "ok", ""},
		"a disabled third has a replica": {given{data("a b c"), failed("c"), schedulingDisabled("c")}, "blocked VolumeDegraded", oneOfTwo},
		"this node is disabled":          {given{degraded, schedulingDisabled("a")}, "blocked VolumeDegraded", oneOfTwo},
		"this and the third disabled":    {given{degraded, schedulingDisabled("a"), schedulingDisabled("c")}, "ok", ""},

		"at most two":        {given{addNodes("d"), data("a b c d"), failed("d")}, "ok", ""},
		"explicit minimum":   {given{degraded, minHealthy(1)}, "ok", ""},
		"unreachable target": {given{data("a b"), minHealthy(2)}, "blocked VolumeDegraded", "raise its numberOfReplicas"},

		"the replacement is not registered": {given{replaced, unregistered("d", "config")}, "blocked VolumeDegraded", "add a disk on d"},
		"labeled for the default disk":      {given{replaced, unregistered("d", "True")}, "blocked VolumeDegraded", "add a disk on d"},
		"the replacement has no disk yet":   {given{replaced, addNodes("d"), labeled("d"), diskless("d")}, "blocked VolumeDegraded", "add a disk on d"},
		"the diskless one is disabled":      {given{replaced, addNodes("d"), labeled("d"), diskless("d"), schedulingDisabled("d")}, "ok", ""},
		"an unlabeled Node is no storage":   {given{replaced, unregistered("d", "")}, "ok", ""},
		"a joining node is not the cause":   {given{degraded, unregistered("d", "config")}, "blocked VolumeDegraded", "let Longhorn rebuild it"},

		"replica on a deleted Node": {
			given{replaced, addNodes("d")},
			"blocked VolumeDegraded",
			"attach it or enable offline replica rebuilding to let Longhorn replace its replica on deleted node c",
		},
		"replica on a deleted Node, attached": {given{replaced, addNodes("d"), attached("a")}, "blocked VolumeDegraded", "wait for Longhorn"},
	})
}

func TestRebootThatTakesAVolumeOfflineRequiresAnExplicitOptIn(t *testing.T) {
	const (
		onlyReplica = "blocked OnlyReplicaOnNode"
		local       = "blocked StrictLocal"
		offline     = "data: will be unavailable until the node is back"
	)

	acknowledged := all(allowStrictLocal, acknowledge("other, data"))

	checkVerdicts(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"no consent":                     {given{data("a")}, onlyReplica, "spec.reboot.singleReplica"},
		"no consent, attached":           {given{data("a"), attached("a")}, onlyReplica, "spec.reboot.singleReplica"},
		"minimum 0 is no consent":        {given{data("a"), minHealthy(0)}, onlyReplica, "spec.reboot.singleReplica"},
		"acknowledgement is no consent":  {given{data("a"), acknowledged}, onlyReplica, "spec.reboot.singleReplica"},
		"accepted loss is no consent":    {given{data("a"), acceptLoss("data")}, onlyReplica, "spec.reboot.singleReplica"},
		"allowDowntime with other nodes": {given{data("a"), allowDowntime}, onlyReplica, "spec.reboot.singleReplica"},
		"a second copy needs no consent": {given{data("a b"), wants(1)}, "ok", ""},

		"AllowStopped, detached":              {given{data("a"), allowStopped}, "ok", offline},
		"AllowStopped, detached by the drain": {given{data("a"), allowStopped, drained}, "ok", offline},
		"AllowStopped, the drain will detach": {given{data("a"), attached("a"), allowStopped}, "ok", offline},
		"AllowStopped, attached after drain":  {given{data("a"), attached("a"), allowStopped, drained}, onlyReplica, "stop the workload"},
		"AllowStopped, used on another node":  {given{data("a"), attached("b"), allowStopped}, onlyReplica, "stop the workload"},
		"AllowStopped, last of two replicas":  {given{data("a b"), failed("b"), allowStopped}, "blocked NoHealthyReplicaElsewhere", ""},

		"strict-local":                          {given{data("a"), strictLocal}, local, "spec.reboot.strictLocal"},
		"strict-local, AllowStopped":            {given{data("a"), strictLocal, allowStopped}, local, "spec.reboot.strictLocal"},
		"strict-local, only acknowledged":       {given{data("a"), strictLocal, acknowledge("data")}, local, "spec.reboot.strictLocal"},
		"strict-local, another is acknowledged": {given{data("a"), strictLocal, allowStrictLocal, acknowledge("other")}, local, "adding data to"},
		"strict-local, acknowledged":            {given{data("a"), strictLocal, attached("a"), acknowledged}, "ok", offline},
		"strict-local, attached after drain":    {given{data("a"), strictLocal, attached("a"), acknowledged, drained}, local, "stop the workload"},

		"only node":                       {given{onlyNodes("a"), data("a")}, onlyReplica, "spec.reboot.singleReplica"},
		"only node, two replicas":         {given{onlyNodes("a"), data("a a")}, "blocked NoHealthyReplicaElsewhere", "allowDowntime"},
		"only node, allowDowntime":        {given{onlyNodes("a"), data("a a"), allowDowntime}, "ok", offline},
		"only node, attached after drain": {given{onlyNodes("a"), data("a"), attached("a"), allowDowntime, drained}, onlyReplica, "stop the workload"},
	})
}

func TestRebootIsBlockedWhileAVolumeMigratesRestoresClonesOrExpands(t *testing.T) {
	const migrating, busy = "blocked VolumeMigrating", "blocked VolumeBusy"

	three := all(data("a b c"), attached("b"))
	restoreRequired := edit(func(v *longhorn.Volume) { v.Status.RestoreRequired = true })
	standby := edit(func(v *longhorn.Volume) { v.Spec.Standby = true })
	restoring := engine(func(e *longhorn.Engine) { merge(&e.Status.RestoreStatus, `{"replica": {"isRestoring": true}}`) })

	checkVerdicts(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"migration requested": {given{data("b c"), attached("b"), edit(func(v *longhorn.Volume) { v.Spec.MigrationNodeID = "a" })}, migrating, ""},
		"migration running":   {given{three, edit(func(v *longhorn.Volume) { v.Status.CurrentMigrationNodeID = "c" })}, migrating, ""},
		"two active engines":  {given{three, attached("c")}, migrating, ""},
		"an inactive engine":  {given{three, attached("c"), engine(func(e *longhorn.Engine) { e.Spec.Active = false })}, "ok", ""},
		"a deleted engine":    {given{three, attached("c"), engine(func(e *longhorn.Engine) { e.DeletionTimestamp = later })}, "ok", ""},
		"restore":             {given{three, restoreRequired}, busy, "restore"},
		"idle standby":        {given{three, restoreRequired, standby}, "ok", ""},
		"restoring standby":   {given{three, restoreRequired, standby, restoring}, busy, "restore"},
		"clone":               {given{three, edit(func(v *longhorn.Volume) { v.Status.CloneStatus.State = "initiated" })}, busy, "clone"},
		"expansion":           {given{three, expanding}, busy, "expansion"},
	})
}

func TestRebootIsBlockedIfAnErasureCodedVolumeWouldLoseTooManyShards(t *testing.T) {
	const intolerant = "blocked ShardGroupNotTolerant"

	checkVerdicts(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"healthy":                {given{sharded("a b c", 1)}, "ok", ""},
		"own shard failed":       {given{sharded("a b c", 1), shardFailed("a")}, "ok", ""},
		"another shard failed":   {given{sharded("a b c", 1), shardFailed("b")}, intolerant, "would lose 2 shards"},
		"another node down":      {given{sharded("a b c", 1), down("b")}, intolerant, "would lose 2 shards"},
		"another node cordoned":  {given{sharded("a b c", 1), cordoned("b")}, intolerant, "would lose 2 shards"},
		"another node disrupted": {given{sharded("a b c", 1), disrupted("b")}, intolerant, "would lose 2 shards"},
		"enough parity":          {given{sharded("a b c", 2), disrupted("b")}, "ok", ""},
		"degraded elsewhere":     {given{sharded("a b c", 2), shardFailed("b")}, intolerant, "to become healthy"},
		"rebuilding":             {given{sharded("a b c", 1), func(c *cluster) { c.ShardGroups[0].Status.RebuildInProgress = true }}, intolerant, ""},
	})
}

func TestRebootWithEvictionWaitsForReplicasToMove(t *testing.T) {
	evict := strategy(bootstrapv1.StorageStrategyEvict)

	checkVerdicts(t, (*longhorn.State).Reboot, map[string]verdictCase{
		"a replica must move":     {given{data("a b"), evict}, "blocked ReplicaOnNode Feasible", ""},
		"the only replica moves":  {given{data("a"), evict}, "blocked ReplicaOnNode Feasible", ""},
		"no spare node":           {given{data("a b c"), evict}, "blocked NoNodeLeft Infeasible", "spec.reboot.strategy: WaitHealthy"},
		"losses are not accepted": {given{data("a"), strictLocal, acceptLoss("data"), evict}, "blocked StrictLocal Infeasible", ""},
		"empty replicas stay":     {given{data("a"), empty("a"), evict}, "ok", ""},
		"evacuated":               {given{data("b c"), attached("a"), evict}, "ok", ""},
		"evacuated but degraded":  {given{data("b c"), attached("a"), failed("b"), failed("c"), evict}, "blocked NoHealthyReplicaElsewhere", ""},
		"down, enough elsewhere":  {given{data("a b c"), down("a"), evict}, "ok", ""},
		"down, too few elsewhere": {given{data("a b c"), down("a"), failed("c"), evict}, "blocked VolumeDegraded", ""},
	})
}

func TestDrainSkipsInstanceManagerPodsOnlyByPolicyConsentOrADeletedNode(t *testing.T) {
	skip := func(c *cluster) { c.request.Policy.Reboot.InstanceManagerPods = bootstrapv1.InstanceManagerPodsSkip }

	for name, test := range map[string]struct {
		given given
		want  bool
	}{
		"replicas elsewhere":                  {given{data("a b c")}, false},
		"by policy":                           {given{data("a b c"), skip}, true},
		"last replica with consent":           {given{data("a"), allowStopped}, true},
		"last replica without consent":        {given{data("a")}, false},
		"replica on a deleted Node":           {given{data("a b c"), deleted("c")}, true},
		"the same with an empty replica here": {given{data("a b c"), empty("a"), deleted("c")}, true},
		"the same with only the engine here":  {given{data("b c"), attached("a"), deleted("c")}, false},
		"failed replica on a deleted Node":    {given{data("a b c"), failed("c"), deleted("c")}, false},
		"empty replica on a deleted Node":     {given{data("a b c"), empty("c"), deleted("c")}, false},
	} {
		c := test.given.build()
		check.EqualIn(t, name, test.want, c.state().SkipsInstanceManagers(c.request))
	}
}
