// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"bytes"
	"cmp"
	"context"
	"embed"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/maesh-dev/ichor/api/bootstrap/v1alpha1"
	"github.com/maesh-dev/ichor/internal/cli/command/ui/fleet"
	"github.com/maesh-dev/ichor/internal/cli/load/admission"
	"github.com/maesh-dev/ichor/internal/cli/load/manifest"
	"github.com/maesh-dev/ichor/internal/core/text/prose"
)

const (
	// inputWait is how long a request waits for the objects that its page is about.
	inputWait = 5 * time.Second

	// panelWait is how long it waits for a node or a workload cluster. A slower one appears with a later update.
	panelWait = 150 * time.Millisecond
)

var (
	//go:embed assets
	assets embed.FS

	//go:embed templates
	templateFiles embed.FS

	// templates are parsed on first use, because the managers run from the same binary.
	templates = sync.OnceValue(func() *template.Template {
		return template.Must(template.New("").Funcs(templateFuncs).ParseFS(templateFiles, "templates/*.html"))
	})
)

// Source supplies the fleet. It is a *fleet.Live or a *fleet.Files, each of which adds its own panels.
type Source interface {
	Snapshot(ctx context.Context) fleet.Snapshot
	Inputs(ctx context.Context, objects *fleet.Objects, cluster *clusterv1.Cluster, more ...*bootstrapv1.TalosConfigPatch) (*manifest.Set, []fleet.Notice)
	Storage(ctx context.Context, cluster *clusterv1.Cluster) fleet.Reading[fleet.Storage]
}

// Options configure the pages.
type Options struct {
	Source Source

	// Scope describes the source on every page, for example "Namespace default".
	Scope string

	// Rules are those of Ichor's CRDs.
	Rules *admission.Rules
}

type server struct {
	Options

	// previewSlot lets one change be previewed at a time, because each renders every config twice.
	previewSlot chan struct{}
}

// NewHandler returns the pages and their assets. Serve it only behind a Guard.
func NewHandler(options Options) http.Handler {
	s := &server{Options: options, previewSlot: make(chan struct{}, 1)}

	const cluster = "/clusters/{namespace}/{cluster}"

	mux := http.NewServeMux()
	mux.Handle("GET /assets/{file}", http.FileServerFS(assets))
	mux.Handle("GET /{$}", s.serve(s.fleetPage))
	mux.Handle("GET "+cluster, s.serve(inCluster(s.clusterPage)))
	mux.Handle("GET "+cluster+"/machines/{machine}", s.serve(inCluster(s.machinePage)))
	mux.Handle("GET "+cluster+"/machines/{machine}/sources/{kind}/{name}", s.serve(inCluster(s.sourcePage)))
	mux.Handle("GET "+cluster+"/storage", s.serve(inCluster(s.storagePage)))
	mux.Handle("GET "+cluster+"/try", s.serve(inCluster(s.tryPage)))
	mux.Handle("POST "+cluster+"/try", s.serve(inCluster(s.tryResult)))
	mux.Handle("GET /", s.serve(func(*request) page { return notFound("There is no page at this address.", nil) }))

	return mux
}

// request is an HTTP request with the fleet at its start.
type request struct {
	*http.Request
	fleet.Snapshot

	// cluster is the Cluster in the URL, if any.
	cluster *clusterv1.Cluster
}

func (r *request) wait(limit time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(r.Context(), limit)
}

func (r *request) query(name string) string { return strings.TrimSpace(r.URL.Query().Get(name)) }

type page struct {
	Template string
	View     any
	status   int

	Title string

	// Tab is the selected view of the Cluster.
	Tab string

	// Static pages are not updated.
	Static bool

	// The server fills in the rest.
	Scope   string
	Cluster *link
}

type link struct{ Text, URL string }

func (s *server) serve(build func(*request) page) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, httpRequest *http.Request) {
		r := &request{Request: httpRequest}

		ctx, cancel := r.wait(inputWait)
		defer cancel()

		r.Snapshot = s.Source.Snapshot(ctx)

		p := build(r)
		p.Scope = s.Scope

		if r.cluster != nil {
			p.Cluster = &link{r.cluster.Name, clusterURL(r.cluster)}
		}

		var body bytes.Buffer

		if err := templates().ExecuteTemplate(&body, p.Template, p); err != nil {
			http.Error(w, "Failed to render the page: "+err.Error(), http.StatusInternalServerError)

			return
		}

		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.WriteHeader(cmp.Or(p.status, http.StatusOK))

		// The template has escaped markup. This escapes the characters that would hide or reorder text.
		_, _ = io.WriteString(w, prose.Printable(body.String())) // The browser has gone if this fails.
	})
}

func inCluster(build func(*request) page) func(*request) page {
	return func(r *request) page {
		namespace, name := r.PathValue("namespace"), r.PathValue("cluster")

		if r.cluster = manifest.Find(r.Set.Clusters, namespace, name); r.cluster == nil {
			return notFound(fmt.Sprintf("Cluster %s/%s was not found.", namespace, name), r.Notices(fleet.KindCluster))
		}

		return build(r)
	}
}

type missingView struct {
	Message string
	Notices []fleet.Notice
}

func notFound(message string, notices []fleet.Notice) page {
	return page{Template: "missing", Title: "Not found", View: missingView{message, notices}, status: http.StatusNotFound}
}

func clusterURL(cluster *clusterv1.Cluster) string {
	return "/clusters/" + url.PathEscape(cluster.Namespace) + "/" + url.PathEscape(cluster.Name)
}

func machineURL(cluster *clusterv1.Cluster, name string) string {
	return clusterURL(cluster) + "/machines/" + url.PathEscape(name)
}
