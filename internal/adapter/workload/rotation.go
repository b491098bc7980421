// SPDX-License-Identifier: Apache-2.0

package workload

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/siderolabs/gen/xslices"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/metadata"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
	"github.com/maesh-dev/ichor/internal/core/nodeops"
)

// secretsPerPage is how many Secrets one call of RewriteSecrets handles.
const secretsPerPage = 250

// RewriteSecrets has the API server encrypt one page of Secrets with its current key. A write without a change does
// that, but only for a Secret with another key. from and next are positions, which are empty at the beginning and the end.
func (a *APIServer) RewriteSecrets(ctx context.Context, from string) (next string, _ error) {
	reader, err := metadata.NewForConfig(a.config)
	if err != nil {
		return from, errors.New("the cluster's kubeconfig cannot be used")
	}

	all := reader.Resource(corev1.SchemeGroupVersion.WithResource("secrets"))

	page, err := all.List(ctx, metav1.ListOptions{Limit: secretsPerPage, Continue: from})
	if expired, ok := errors.AsType[*apierrors.StatusError](err); ok && expired.ErrStatus.Continue != "" {
		return expired.ErrStatus.Continue, nil // Any Secret that is new since then has the current key.
	} else if err != nil {
		return from, a.failed("list Secrets", err)
	}

	var writes errgroup.Group

	writes.SetLimit(parallelChanges)

	for i := range page.Items {
		namespace, name := page.Items[i].Namespace, page.Items[i].Name

		writes.Go(func() error {
			_, err := all.Namespace(namespace).Patch(ctx, name, types.MergePatchType, []byte("{}"), metav1.PatchOptions{})

			return a.failed("rewrite Secret "+namespace+"/"+name, client.IgnoreNotFound(err))
		})
	}

	if err := writes.Wait(); err != nil {
		return from, err
	}

	return page.Continue, nil
}

// ReissueTokenSecrets removes each token of a service account's Secret that another key has signed. The controller manager
// then issues a new one.
func (a *APIServer) ReissueTokenSecrets(ctx context.Context, keyID string) error {
	options := metav1.ListOptions{FieldSelector: "type=" + string(corev1.SecretTypeServiceAccountToken)}

	for page, err := range bounded.Pages(ctx, a.client.CoreV1().Secrets(metav1.NamespaceAll).List, options) {
		if err != nil {
			return a.failed("list Secrets", err)
		}

		for i := range page.Items {
			secret := &page.Items[i]

			token := secret.Data[corev1.ServiceAccountTokenKey]
			if secret.Type != corev1.SecretTypeServiceAccountToken || len(token) == 0 || keyIDOf(token) == keyID || ptr.Deref(secret.Immutable, false) {
				continue
			}

			patch := fmt.Appendf(nil, `{"data":{%q:null}}`, corev1.ServiceAccountTokenKey)

			_, err := a.client.CoreV1().Secrets(secret.Namespace).Patch(ctx, secret.Name, types.MergePatchType, patch, metav1.PatchOptions{})
			if client.IgnoreNotFound(err) != nil {
				return a.failed("reissue the token in Secret "+secret.Namespace+"/"+secret.Name, err)
			}
		}
	}

	return nil
}

// keyIDOf returns the kid of a JSON web token, or "".
func keyIDOf(token []byte) string {
	var header struct {
		KeyID string `json:"kid"`
	}

	encoded, _, _ := strings.Cut(string(token), ".")
	decoded, _ := base64.RawURLEncoding.DecodeString(encoded)
	_ = json.Unmarshal(decoded, &header)

	return header.KeyID
}

// RevokeLeftovers deletes what keeps replaced secrets valid: the bootstrap tokens with some IDs, and the ConfigMap of
// the CAs that extension API servers accept. Kubernetes only ever adds to that, and creates it again with the current ones.
func (a *APIServer) RevokeLeftovers(ctx context.Context, tokenIDs []string) error {
	const acceptedCAs = "extension-apiserver-authentication"

	for _, id := range tokenIDs {
		err := a.client.CoreV1().Secrets(metav1.NamespaceSystem).Delete(ctx, "bootstrap-token-"+id, metav1.DeleteOptions{})
		if client.IgnoreNotFound(err) != nil {
			return a.failed("delete a former bootstrap token", err)
		}
	}

	err := a.client.CoreV1().ConfigMaps(metav1.NamespaceSystem).Delete(ctx, acceptedCAs, metav1.DeleteOptions{})

	return a.failed("delete ConfigMap "+acceptedCAs, client.IgnoreNotFound(err))
}

// mentions returns a test for whether a text has a host name or address as a whole word.
func mentions(host string) func(string) bool {
	return regexp.MustCompile(`(^|[^\w.-])` + regexp.QuoteMeta(host) + `($|[^\w.-])`).MatchString
}

// keepTokens are the DaemonSets that write a token of their own to the node for the CNI, and renew it only after hours.
// Source: Calico, node/pkg/cni/token_watch.go; Multus, cmd/thin_entrypoint.
var keepTokens = []string{"calico-node", "canal", "kube-multus-ds"}

// networkRestartTimeout is how long a DaemonSet that does not become ready holds a rotation.
const networkRestartTimeout = 15 * time.Minute

// RestartNetwork restarts the DaemonSets that keep a token, unless that was done since a time. It also restarts kube-proxy
// if its kubeconfig names a new host, as it does without KubePrism. It returns those that are still restarting.
func (a *APIServer) RestartNetwork(ctx context.Context, host string, since, now time.Time) (restarting []string, _ error) {
	names := keepTokens

	config, err := a.client.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, "kubeconfig-in-cluster", metav1.GetOptions{})
	if client.IgnoreNotFound(err) != nil {
		return nil, a.failed("read the kubeconfig of kube-proxy", err)
	} else if err == nil && host != "" && mentions(host)(config.Data["kubeconfig"]) {
		names = append(slices.Clip(names), "kube-proxy")
	}

	all, err := bounded.List(ctx, a.client.AppsV1().DaemonSets(metav1.NamespaceAll).List, metav1.ListOptions{})
	if err != nil {
		return nil, a.failed("list DaemonSets", err)
	}

	for i := range all.Items {
		d := &all.Items[i]
		w := nodeops.Workload{Kind: nodeops.KindDaemonSet, Namespace: d.Namespace, Name: d.Name}

		switch restarted := restartTime(d.Spec.Template.Annotations); {
		case !slices.Contains(names, d.Name):
		case restarted.Before(since):
			restarting = append(restarting, w.String())
			err = errors.Join(err, a.Restart(ctx, w, now))
		case !daemonSetController(d).complete() && now.Sub(restarted) < networkRestartTimeout:
			restarting = append(restarting, w.String())
		}
	}

	return restarting, err
}

// Survey is what the pods of a cluster depend on.
type Survey struct {
	// TokenLifetime is the longest of their service account tokens.
	TokenLifetime time.Duration

	// Users are the pods and the system's ConfigMaps that name a host.
	Users []string
}

// Survey reads all unfinished pods. host may be empty.
func (a *APIServer) Survey(ctx context.Context, host string) (survey Survey, _ error) {
	names := mentions(host)

	for page, err := range bounded.Pages(ctx, a.client.CoreV1().Pods(metav1.NamespaceAll).List, metav1.ListOptions{}) {
		if err != nil {
			return Survey{}, a.failed("list Pods", err)
		}

		for i := range page.Items {
			pod := &page.Items[i]

			// The API servers name the old issuer until it is dropped.
			if owner := metav1.GetControllerOf(pod); finished(pod) || (owner != nil && owner.Kind == "Node") {
				continue
			}

			survey.TokenLifetime = max(survey.TokenLifetime, longestToken(pod))

			if host != "" && slices.ContainsFunc(xslices.FlatMap(pod.Spec.Containers, settingsOf), names) {
				survey.Users = append(survey.Users, "Pod "+pod.Namespace+"/"+pod.Name)
			}
		}
	}

	if host == "" {
		return survey, nil
	}

	configs, err := a.configMapsWith(ctx, names)
	survey.Users = append(survey.Users, configs...)

	return survey, err
}

func (a *APIServer) configMapsWith(ctx context.Context, matches func(string) bool) (found []string, _ error) {
	for _, namespace := range []string{metav1.NamespaceSystem, metav1.NamespacePublic} {
		for page, err := range bounded.Pages(ctx, a.client.CoreV1().ConfigMaps(namespace).List, metav1.ListOptions{}) {
			if err != nil {
				return nil, a.failed("list ConfigMaps", err)
			}

			for i := range page.Items {
				if config := &page.Items[i]; slices.ContainsFunc(slices.Collect(maps.Values(config.Data)), matches) {
					found = append(found, "ConfigMap "+namespace+"/"+config.Name)
				}
			}
		}
	}

	return found, nil
}

func settingsOf(container corev1.Container) []string {
	return slices.Concat(container.Command, container.Args, xslices.Map(container.Env, func(variable corev1.EnvVar) string { return variable.Value }))
}

func longestToken(pod *corev1.Pod) (longest time.Duration) {
	for i := range pod.Spec.Volumes {
		for _, source := range ptr.Deref(pod.Spec.Volumes[i].Projected, corev1.ProjectedVolumeSource{}).Sources {
			if token := source.ServiceAccountToken; token != nil {
				longest = max(longest, time.Duration(ptr.Deref(token.ExpirationSeconds, int64(time.Hour.Seconds())))*time.Second)
			}
		}
	}

	return longest
}
