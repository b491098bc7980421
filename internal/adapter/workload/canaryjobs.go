// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"net"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/maesh-dev/ichor/api/controlplane/v1alpha1"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

const (
	nobody   = 65534
	peerPort = "8080"
)

// checkScript reports each of scriptChecks as NAME=ok or NAME=failed. The second search domain of a pod is
// svc.CLUSTER_DOMAIN. No cache has the pod's own name under .invalid, so only an upstream server can report that it
// does not exist. The request to the peer and its response are each larger than a jumbo frame, so both directions carry
// full-size packets.
const checkScript = `check() {
  name=$1; shift
  if timeout 4 "$@" || timeout 4 "$@"; then result=ok; else result=failed; fi
  echo "$name=$result" | tee -a "$RESULTS"
}
check service nc "$KUBERNETES_SERVICE_HOST" "$KUBERNETES_SERVICE_PORT" -e true
check dns nslookup "kubernetes.default.$(awk '$1 == "search" { print $3 }' /etc/resolv.conf)"
check upstream sh -c 'nslookup "$(hostname).invalid." | grep -q NXDOMAIN'
pad="X-Padding: $(printf %04000d 0)"
[ -z "$PEER" ] || check peer wget -q -Y off -O /dev/null --header "$pad" --header "$pad" --header "$pad" "http://$PEER/sh"
`

// scriptChecks are those of checkScript, each with the message of its failure.
var scriptChecks = []nodeops.CanaryCheck{
	{Name: nodeops.CanaryService, Problem: "a new pod cannot connect to the Service default/kubernetes"},
	{Name: nodeops.CanaryDNS, Problem: "a new pod cannot resolve kubernetes.default through the cluster DNS"},
	{Name: nodeops.CanaryUpstream, Problem: "the cluster DNS does not respond to a new pod's query for a name outside the cluster"},
	{Name: nodeops.CanaryPeer, Problem: "a new pod cannot exchange full-size packets with a pod on another node"},
}

// job wraps a pod in a Job that meets the restricted Pod Security level, and that expires if the manager crashes.
func (r CanaryRun) job(role string, pod corev1.PodSpec) *batchv1.Job {
	labels := map[string]string{controlplanev1.CanaryPodLabel: r.Name}

	pod.RestartPolicy = corev1.RestartPolicyNever
	pod.TerminationGracePeriodSeconds = new(int64(1))
	pod.AutomountServiceAccountToken = new(false)
	pod.EnableServiceLinks = new(false)
	pod.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	pod.SecurityContext = &corev1.PodSecurityContext{
		RunAsNonRoot: new(true), RunAsUser: new(int64(nobody)), RunAsGroup: new(int64(nobody)), FSGroup: new(int64(nobody)),
		SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
	}

	// It requests no resources, so that it fits on a full node.
	container := &pod.Containers[0]
	container.Name = role
	container.Image = r.Image
	container.SecurityContext = &corev1.SecurityContext{
		AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true), Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
	}

	return &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: r.jobName(role), Labels: labels},
		Spec: batchv1.JobSpec{
			BackoffLimit: new(int32(0)), ActiveDeadlineSeconds: new(2 * int64(r.Timeout.Seconds())), TTLSecondsAfterFinished: new(int32(r.Timeout.Seconds())),
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: pod},
		},
	}
}

// onNode returns an affinity for the Node. Setting nodeName would bypass the scheduler, which is under test too.
func (r CanaryRun) onNode() *corev1.Affinity {
	name := corev1.NodeSelectorRequirement{Key: metav1.ObjectNameField, Operator: corev1.NodeSelectorOpIn, Values: []string{r.Node}}

	return &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{
		NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchFields: []corev1.NodeSelectorRequirement{name}}},
	}}}
}

func (r CanaryRun) mainPod(peerIP string) corev1.PodSpec {
	env := []corev1.EnvVar{{Name: "RESULTS", Value: corev1.TerminationMessagePathDefault}}
	if peerIP != "" {
		env = append(env, corev1.EnvVar{Name: "PEER", Value: net.JoinHostPort(peerIP, peerPort)})
	}

	return corev1.PodSpec{Affinity: r.onNode(), Containers: []corev1.Container{{Command: []string{"sh", "-c", checkScript}, Env: env}}}
}

// peerPod serves /bin over HTTP: the image's binaries are large enough for the test, and need no writable directory.
func (CanaryRun) peerPod(node string) corev1.PodSpec {
	return corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Command: []string{"httpd", "-f", "-p", peerPort, "-h", "/bin"}}}}
}

// volumePod has an ephemeral volume, whose claim is deleted with the Pod. XFS needs at least 300 MiB.
func (r CanaryRun) volumePod() corev1.PodSpec {
	claim := corev1.PersistentVolumeClaimSpec{
		StorageClassName: &r.StorageClass, AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce},
		Resources: corev1.VolumeResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("320Mi")}},
	}

	return corev1.PodSpec{
		Affinity: r.onNode(),
		Volumes: []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{
			Ephemeral: &corev1.EphemeralVolumeSource{VolumeClaimTemplate: &corev1.PersistentVolumeClaimTemplate{Spec: claim}},
		}}},
		Containers: []corev1.Container{{
			Command:      []string{"dd", "if=/dev/urandom", "of=/data/canary", "bs=64k", "count=16", "conv=fsync"},
			VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: "/data"}},
		}},
	}
}
