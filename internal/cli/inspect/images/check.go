// SPDX-License-Identifier: Apache-2.0

package images

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/siderolabs/gen/xslices"
	"golang.org/x/sync/errgroup"

	"github.com/maesh-dev/ichor/internal/core/machineconfig/registries"
)

const (
	checkTimeout     = 20 * time.Second
	concurrentChecks = 8
)

var manifestTypes = []string{string(types.OCIImageIndex), string(types.OCIManifestSchema1), string(types.DockerManifestList), string(types.DockerManifestSchema2)}

// Unavailable is an image that no configured mirror serves.
type Unavailable struct {
	Image string `json:"image"`

	// Problem states what each mirror responded, or that there is none.
	Problem string `json:"problem"`
}

// Checker looks images up in mirrors. It queries each image once for each distinct list of mirrors and trusted roots.
type Checker struct {
	queued  map[string]bool
	lookups []lookup
}

type lookup struct {
	image      string
	registries Registries
}

// Add queues the images of one machine, for the mirrors of its rendered config.
func (c *Checker) Add(rendered []byte, images []string) error {
	config, err := load(rendered)
	if err != nil {
		return err
	}

	settings := Registries{registries.Of(config.Documents()), config.TrustedRoots().ExtraTrustedRootCertificates()}

	if c.queued == nil {
		c.queued = map[string]bool{}
	}

	for _, image := range images {
		key := image
		if reference, err := name.ParseReference(image); err == nil {
			host := registries.HostOf(reference)
			key = fmt.Sprint(image, xslices.Map(settings.endpoints(host), registries.Endpoint.Root), settings.check(host), settings.extraRoots)
		}

		if !c.queued[key] {
			c.queued[key] = true
			c.lookups = append(c.lookups, lookup{image, settings})
		}
	}

	return nil
}

// Run returns the unavailable images, sorted. It downloads no image, and never contacts an unconfigured registry.
func (c *Checker) Run(ctx context.Context) []Unavailable {
	results := make([]Unavailable, len(c.lookups))

	var group errgroup.Group

	group.SetLimit(concurrentChecks)

	for i, each := range c.lookups {
		group.Go(func() error {
			results[i] = Unavailable{each.image, each.problem(ctx)}

			return nil
		})
	}

	_ = group.Wait() // No lookup returns an error.

	results = slices.DeleteFunc(results, func(result Unavailable) bool { return result.Problem == "" })
	slices.SortFunc(results, func(a, b Unavailable) int {
		return cmp.Or(cmp.Compare(a.Image, b.Image), cmp.Compare(a.Problem, b.Problem))
	})

	return results
}

// problem returns why no mirror serves the image, or "" if one does.
func (l lookup) problem(ctx context.Context) string {
	image, err := name.ParseReference(l.image)
	if err != nil {
		return "it is not a valid image reference"
	}

	host := registries.HostOf(image)
	if err := l.registries.check(host); err != nil {
		return "Talos cannot pull it: " + err.Error()
	}

	var problems []string

	for _, endpoint := range l.registries.endpoints(host) {
		err := l.find(ctx, endpoint.Root(), image)
		if err == nil {
			return ""
		}

		problems = append(problems, fmt.Sprintf("%s %v", endpoint.Root(), err))
	}

	return cmp.Or(strings.Join(problems, "; "), "no mirror is configured for "+host)
}

func (l lookup) find(ctx context.Context, endpoint *url.URL, image name.Reference) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()

	status, err := l.head(ctx, endpoint, image)

	// The library's error quotes the response, which could repeat the credentials.
	if rejected, ok := errors.AsType[*transport.Error](err); ok {
		status = rejected.StatusCode
		err = nil
	}

	switch {
	case err != nil:
		return fmt.Errorf("cannot be queried: %w", err)
	case status == http.StatusOK:
		return nil
	case status == http.StatusNotFound:
		return errors.New("lacks it")
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return fmt.Errorf("denies access (status %d): check the credentials of host %s", status, endpoint.Host)
	default:
		return fmt.Errorf("responds with status %d", status)
	}
}

// head requests an image's manifest as containerd does, and returns the HTTP status.
func (l lookup) head(ctx context.Context, endpoint *url.URL, image name.Reference) (int, error) {
	tlsConfig, tlsErr := l.registries.tlsConfig(endpoint.Host)
	authenticator, authErr := l.registries.authenticator(endpoint.Host)
	registry, err := name.NewRegistry(endpoint.Host, name.Insecure)

	if err := errors.Join(tlsErr, authErr, err); err != nil {
		return 0, err
	}

	base := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: tlsConfig}
	defer base.CloseIdleConnections()

	_, project, _ := strings.Cut(endpoint.Path, "/v2/")
	scope := registry.Repo(path.Join(project, image.Context().RepositoryStr())).Scope(transport.PullScope)

	authorized, err := transport.NewWithContext(ctx, registry, authenticator, atEndpoint{endpoint, base}, []string{scope})
	if err != nil {
		return 0, err
	}

	manifest := endpoint.JoinPath(image.Context().RepositoryStr(), "manifests", image.Identifier())
	manifest.RawQuery = url.Values{"ns": {registries.HostOf(image)}}.Encode()

	request, err := http.NewRequestWithContext(ctx, http.MethodHead, manifest.String(), nil)
	if err != nil {
		return 0, err
	}

	request.Header.Set("Accept", strings.Join(manifestTypes, ", "))

	response, err := (&http.Client{Transport: authorized}).Do(request)
	if err != nil {
		return 0, err
	}

	return response.StatusCode, response.Body.Close()
}

// atEndpoint keeps the library to the configured scheme and API root. It would otherwise try HTTP, and probe /v2/.
type atEndpoint struct {
	endpoint *url.URL
	next     http.RoundTripper
}

// RoundTrip gives a request to the mirror its scheme, and redirects the probe of /v2/ to the mirror's API root.
func (t atEndpoint) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.URL.Host != t.endpoint.Host {
		return t.next.RoundTrip(request)
	}

	request = request.Clone(request.Context())
	request.URL.Scheme = t.endpoint.Scheme

	if prefix, _, found := strings.Cut(t.endpoint.Path, "/v2"); found && request.URL.Path == "/v2/" {
		request.URL.Path = prefix + "/v2/"
	}

	return t.next.RoundTrip(request)
}
