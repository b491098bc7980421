// SPDX-License-Identifier: Apache-2.0

package realtalos_test

import (
	"bufio"
	"context"
	_ "embed"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/cluster-api/util/kubeconfig"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/maesh-dev/ichor/test/sim/longhornsim"
	lh "github.com/maesh-dev/ichor/test/sim/longhornsim/api/v1beta2"
	"github.com/maesh-dev/ichor/test/sim/longhornsim/model"
)

var (
	//go:embed testdata/writer.sh
	writerScript string

	//go:embed testdata/writer.yaml
	writerManifests string
)

// logPeriod is how often the writers' logs are read. Acknowledgements of the last period before a crash go unseen.
const logPeriod = 2 * time.Second

// realLonghorn uses Longhorn through its CSI driver. The acknowledgements stay in the test's memory, where no node can lose them.
type realLonghorn struct {
	*run

	// whole outlasts the steps.
	whole *testing.T

	mu           sync.Mutex
	acknowledged map[string]sets.Set[string]
}

func (l *realLonghorn) install() {
	content, err := kubeconfig.FromSecret(l.Ctx, l.Client, l.Key(cluster))
	l.Expect(err).NotTo(HaveOccurred())

	file := filepath.Join(l.T.TempDir(), "kubeconfig")
	l.Expect(os.WriteFile(file, content, 0o600)).To(Succeed())
	l.runCommand(*installLonghorn, []string{"KUBECONFIG=" + file})
}

func (l *realLonghorn) setManagersRunning(running bool) {
	selector := `"true"`
	if running {
		selector = "null"
	}

	managers := &appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Namespace: longhornsim.DefaultNamespace, Name: model.ManagerApp}}
	l.merge(managers, `{"spec":{"template":{"spec":{"nodeSelector":{"example.com/no-such-node":`+selector+`}}}}}`)

	if !running {
		l.Eventually(l.pods).WithArguments(managers.Namespace, "app", model.ManagerApp).Should(BeEmpty())
	}
}

func (l *realLonghorn) powerOff(host string) {
	l.runCommand(*powerOffCommand, nil, l.Host(host).Spec.Address)
	l.Eventually(func() ([]corev1.NodeCondition, error) {
		node := &corev1.Node{}
		err := l.longhorn().Get(l.Ctx, client.ObjectKey{Name: host}, node)

		return node.Status.Conditions, err
	}).Should(ContainElement(And(HaveField("Type", corev1.NodeReady), HaveField("Status", corev1.ConditionUnknown))))
}

func (l *realLonghorn) startWriting(claim string, replicas int) {
	for _, object := range writerObjects(l, claim, replicas) {
		l.Expect(l.longhorn().Create(l.Ctx, object)).To(Succeed())
	}

	clientset := kubernetes.NewForConfigOrDie(l.WorkloadConfig())
	ctx := l.whole.Context()

	var collector sync.WaitGroup

	l.whole.Cleanup(collector.Wait)
	collector.Go(func() {
		wait.UntilWithContext(ctx, func(ctx context.Context) { l.record(claim, writerLogs(ctx, clientset, claim)) }, logPeriod)
	})

	l.Eventually(func() int { return l.written(claim).Len() }).Should(BeNumerically(">=", 10))
}

func writerObjects(g Gomega, claim string, replicas int) (objects []client.Object) {
	script, err := json.Marshal(writerScript)
	g.Expect(err).NotTo(HaveOccurred())

	values := strings.NewReplacer("CLAIM", claim, "REPLICAS", strconv.Itoa(replicas), "IMAGE", *hookImage, "SCRIPT", string(script))

	for document := range strings.SplitSeq(values.Replace(writerManifests), "\n---\n") {
		object := &unstructured.Unstructured{}
		g.Expect(yaml.Unmarshal([]byte(document), object)).To(Succeed())

		objects = append(objects, object)
	}

	return objects
}

func (l *realLonghorn) stopWriting(claim string) {
	l.scale(claim, 0)
	l.Eventually(l.volumeOf).WithArguments(claim).Should(HaveField("Status.State", lh.VolumeDetached))
}

func (l *realLonghorn) verify(claim string) {
	l.stopWriting(claim)
	l.Eventually(l.pods).WithArguments(metav1.NamespaceDefault, "writer", claim).Should(BeEmpty())

	written := l.written(claim)
	clientset := kubernetes.NewForConfigOrDie(l.WorkloadConfig())

	var log string

	l.scale(claim, 1)
	l.Eventually(func() string { log = writerLogs(l.Ctx, clientset, claim); return log }).Should(ContainSubstring("scanned"))
	l.Expect(written.Difference(checksums(log, "found"))).To(BeEmpty(), "lost writes of claim %s", claim)
	l.T.Logf("Claim %s holds all %d acknowledged writes", claim, written.Len())
}

func (l *realLonghorn) record(claim, log string) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.acknowledged[claim] = checksums(log, "acknowledged").Union(l.acknowledged[claim])
}

func (l *realLonghorn) written(claim string) sets.Set[string] {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.acknowledged[claim]
}

func (l *realLonghorn) scale(claim string, replicas int) {
	l.merge(&appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: claim}}, `{"spec":{"replicas":`+strconv.Itoa(replicas)+`}}`)
}

func (l *realLonghorn) merge(object client.Object, patch string) {
	l.Expect(l.longhorn().Patch(l.Ctx, object, client.RawPatch(types.MergePatchType, []byte(patch)))).To(Succeed())
}

func (l *realLonghorn) pods(namespace, label, value string) ([]corev1.Pod, error) {
	list := &corev1.PodList{}
	err := l.longhorn().List(l.Ctx, list, client.InNamespace(namespace), client.MatchingLabels{label: value})

	return list.Items, err
}

// writerLogs returns the logs that can be read now. Those of a node that is down cannot.
func writerLogs(ctx context.Context, clientset *kubernetes.Clientset, claim string) string {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()

	pods := clientset.CoreV1().Pods(metav1.NamespaceDefault)

	list, err := pods.List(ctx, metav1.ListOptions{LabelSelector: "writer=" + claim})
	if err != nil {
		return ""
	}

	var logs strings.Builder

	for _, pod := range list.Items {
		if log, err := pods.GetLogs(pod.Name, &corev1.PodLogOptions{}).DoRaw(ctx); err == nil {
			logs.Write(log)
		}
	}

	return logs.String()
}

// checksums returns the checksums that follow a word in the writer's log.
func checksums(log, word string) sets.Set[string] {
	sums := sets.New[string]()

	for line := range strings.Lines(log) {
		if sum, found := strings.CutPrefix(line, word+" "); found && strings.HasSuffix(sum, "\n") {
			sums.Insert(strings.TrimSpace(sum))
		}
	}

	return sums
}

// The Longhorn suite detects data loss with a script that writes checksummed records, and lists the intact ones as
// "found" when it restarts. After one record is deleted and another changed, exactly those two must be missing from
// that list. The simulator runs no containers, so the script runs as a process here.
func TestLonghornWriterNoticesLostAndChangedRecords(t *testing.T) {
	g := NewWithT(t)
	folder := t.TempDir()

	writeThree := func() (log string) {
		writer := exec.CommandContext(t.Context(), "sh", "-c", writerScript)
		writer.Dir = folder
		writer.Env = append(os.Environ(), "INTERVAL=0")

		output, input, err := os.Pipe()
		g.Expect(err).NotTo(HaveOccurred())

		defer func() { _ = output.Close() }()

		// The children of a killed shell may still write to the folder. Each inherits the extra file, so the output ends
		// after the last.
		writer.Stdout = input
		writer.ExtraFiles = []*os.File{input}
		g.Expect(writer.Start()).To(Succeed())
		g.Expect(input.Close()).To(Succeed())

		for lines := bufio.NewScanner(output); checksums(log, "acknowledged").Len() < 3 && lines.Scan(); {
			log += lines.Text() + "\n"
		}

		g.Expect(writer.Process.Kill()).To(Succeed())
		g.Expect(writer.Wait()).To(MatchError(ContainSubstring("killed")))
		g.Expect(io.Copy(io.Discard, output)).Error().NotTo(HaveOccurred())

		return log
	}

	written := checksums(writeThree(), "acknowledged")
	sums := sets.List(written)

	g.Expect(os.Remove(filepath.Join(folder, sums[0]+".record"))).To(Succeed())
	g.Expect(os.WriteFile(filepath.Join(folder, sums[1]+".record"), []byte("changed"), 0o600)).To(Succeed())
	g.Expect(sets.List(written.Difference(checksums(writeThree(), "found")))).To(Equal(sums[:2]))

	g.Expect(writerObjects(g, busyClaim, 3)).To(HaveLen(3))
}
