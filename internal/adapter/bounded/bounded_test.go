// SPDX-License-Identifier: Apache-2.0

package bounded_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"

	"github.com/maesh-dev/ichor/internal/adapter/bounded"
)

// serve lists copies of a Node. Like the API server, it ignores the limit for resource version 0.
func serve(t *testing.T, node corev1.Node, count int) corev1client.NodeInterface {
	t.Helper()

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from, _ := strconv.Atoi(r.FormValue("continue"))
		limit, _ := strconv.Atoi(r.FormValue("limit"))
		page := corev1.NodeList{}

		for i := from; i < count; i++ {
			if i == from+limit && r.FormValue("resourceVersion") != "0" {
				page.Continue = strconv.Itoa(i)

				break
			}

			page.Items = append(page.Items, node)
			page.Items[i-from].Name = strconv.Itoa(i)
		}

		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(page) // The client may hang up.
	}))
	t.Cleanup(server.Close)

	return corev1client.NewForConfigOrDie(&rest.Config{Host: server.URL, QPS: -1, WrapTransport: bounded.Transport}).Nodes()
}

// The server has count copies of a Node. List returns them all in order, unless one response or the total that it keeps
// exceeds a limit (want). Unused fields, such as a Node's images, are dropped and do not count toward the total.
func TestListKeepsOnlyWhatFitsTheLimits(t *testing.T) {
	megabyte := strings.Repeat("x", 1<<20)
	used := func(value string) corev1.Node { return corev1.Node{Spec: corev1.NodeSpec{ProviderID: value}} }
	unused := corev1.Node{Status: corev1.NodeStatus{Images: []corev1.ContainerImage{{Names: []string{megabyte}}}}}

	for name, test := range map[string]struct {
		node  corev1.Node
		count int
		want  error
	}{
		"several pages":            {node: used("a"), count: 1201},
		"more than one response":   {node: used(megabyte), count: 20},
		"large fields are dropped": {node: unused, count: 70},
		"too much to keep":         {node: used(megabyte), count: 70, want: bounded.ErrTooMuch},
		"one object is too large":  {node: used(strings.Repeat(megabyte, 17)), count: 1, want: bounded.ErrResponseTooLarge},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			list, err := bounded.List(t.Context(), serve(t, test.node, test.count).List, metav1.ListOptions{ResourceVersion: "0"})
			if test.want != nil {
				g.Expect(err).To(MatchError(test.want))

				return
			}

			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(len(list.Items)).To(Equal(test.count))

			for i := range list.Items {
				g.Expect(list.Items[i].Name).To(Equal(strconv.Itoa(i)))
			}
		})
	}
}

// A response larger than MaxResponse is normally rejected. A context marked with Streamed lifts that limit, for callers
// that do not keep the response in memory.
func TestStreamedRequestHasNoLimit(t *testing.T) {
	nodes := serve(t, corev1.Node{Spec: corev1.NodeSpec{ProviderID: strings.Repeat("x", bounded.MaxResponse)}}, 1)
	_, err := nodes.List(bounded.Streamed(t.Context()), metav1.ListOptions{Limit: 1})

	NewWithT(t).Expect(err).NotTo(HaveOccurred())
}

// A Buffer holds at most MaxKept bytes. The write that exceeds the limit fails, and the error stays in Err for callers
// that do not see the result of Write.
func TestBufferReportsThatItsTextIsIncomplete(t *testing.T) {
	var buffer bounded.Buffer

	g := NewWithT(t)

	g.Expect(buffer.Write([]byte("a"))).To(Equal(1))
	g.Expect(buffer.Write(make([]byte, bounded.MaxKept))).Error().To(MatchError(bounded.ErrTooMuch))
	g.Expect(buffer.Err).To(MatchError(bounded.ErrTooMuch))
}
