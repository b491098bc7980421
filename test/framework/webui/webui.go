// SPDX-License-Identifier: Apache-2.0

// Package webui runs the ui command in a test, and requests its pages as a signed-in browser would.
package webui

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/net/html"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/maesh-dev/ichor/internal/cli"
)

// Client requests the pages of a ui command, and records every response.
type Client struct {
	// Printed is the URL that the command printed, and Origin its scheme and address.
	Printed, Origin string

	// Stop stops the ui command early. Otherwise the command runs until the test ends.
	Stop func()

	http *http.Client

	mu        sync.Mutex
	responses map[string]bool
}

// Start runs the command with the arguments until the test ends.
func Start(t testing.TB, args ...string) *Client {
	t.Helper()

	ctx, stop := context.WithCancel(t.Context())
	printed, out := io.Pipe()
	ended := make(chan error, 1)

	command := cli.NewCommand("clusterctl-ichor", "test", genericiooptions.IOStreams{Out: out, ErrOut: io.Discard})
	command.SetArgs(append([]string{"ui"}, args...))

	go func() {
		err := command.ExecuteContext(ctx)
		ended <- errors.Join(err, out.CloseWithError(err))
	}()

	t.Cleanup(func() {
		stop()

		if err := <-ended; err != nil {
			t.Errorf("ui: %v", err)
		}
	})

	c, err := SignIn(printed)
	if err != nil {
		t.Fatal(err)
	}

	c.Stop = stop

	return c
}

// SignIn reads the sign-in URL that a ui command printed to output, opens it, and returns a Client with the resulting session.
func SignIn(output io.Reader) (*Client, error) {
	line, err := bufio.NewReader(output).ReadString('\n')
	if err != nil {
		return nil, fmt.Errorf("read the URL: %w", err)
	}

	jar, _ := cookiejar.New(nil) // It cannot fail without options.
	c := &Client{Printed: strings.TrimSpace(line), http: &http.Client{Jar: jar}, responses: map[string]bool{}}

	origin, query, _ := strings.Cut(c.Printed, "/?")
	c.Origin = origin

	_, err = c.Get("/?" + query)

	return c, err
}

// Get returns the body of a page. Any status but 200 is an error.
func (c *Client) Get(path string) (Page, error) { return c.do(http.MethodGet, path, nil) }

// Post submits a form.
func (c *Client) Post(path string, form url.Values) (Page, error) {
	return c.do(http.MethodPost, path, form)
}

func (c *Client) do(method, path string, form url.Values) (Page, error) {
	request, err := http.NewRequest(method, c.Origin+path, strings.NewReader(form.Encode()))
	if err != nil {
		return "", err
	}

	if form != nil {
		request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		request.Header.Set("Origin", c.Origin)
	}

	response, err := c.http.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close() //nolint:errcheck // It is only read.

	body, err := io.ReadAll(response.Body)
	c.Record(string(body))

	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s", method, path, response.Status)
	}

	return Page(body), err
}

// Record stores a response that was received outside this Client, such as by a real browser, so that Leaked searches it too.
func (c *Client) Record(response string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.responses[response] = true
}

// Leaked returns the secrets that are in any recorded response.
func (c *Client) Leaked(secrets ...string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()

	leaked := map[string]bool{}

	for response := range c.responses {
		response = html.UnescapeString(response)

		for _, secret := range secrets {
			if strings.Contains(response, secret) {
				leaked[secret] = true
			}
		}
	}

	return slices.Sorted(maps.Keys(leaked))
}

// Crawl requests every page that links lead to, and returns their paths.
func (c *Client) Crawl() ([]string, error) {
	paths := []string{"/"}

	for i := 0; i < len(paths); i++ {
		page, err := c.Get(paths[i])
		if err != nil {
			return nil, err
		}

		for _, link := range page.Values("href") {
			if path, _, _ := strings.Cut(link, "#"); strings.HasPrefix(path, "/") && !slices.Contains(paths, path) {
				paths = append(paths, path)
			}
		}
	}

	return paths, nil
}

// Page is an HTML document.
type Page string

func (p Page) root() *html.Node {
	root, _ := html.Parse(strings.NewReader(string(p))) // Only the reader can fail.

	return root
}

// Values returns the values of an attribute, in document order.
func (p Page) Values(attribute string) []string {
	var values []string

	for node := range p.root().Descendants() {
		for _, each := range node.Attr {
			if each.Key == attribute {
				values = append(values, each.Val)
			}
		}
	}

	return values
}

// Raw returns the text inside all HTML elements whose given attribute has the given value. It keeps whitespace, and
// adds a space after each text node.
func (p Page) Raw(attribute, value string) string {
	var text strings.Builder

	for element := range p.root().Descendants() {
		if !slices.Contains(element.Attr, html.Attribute{Key: attribute, Val: value}) {
			continue
		}

		for node := range element.Descendants() {
			if node.Type == html.TextNode {
				text.WriteString(node.Data + " ")
			}
		}
	}

	return text.String()
}

// Text is like Raw, but with single spaces between the words.
func (p Page) Text(attribute, value string) string {
	return strings.Join(strings.Fields(p.Raw(attribute, value)), " ")
}

// Panel returns the text of the element with the ID.
func (p Page) Panel(id string) string { return p.Text("id", id) }
