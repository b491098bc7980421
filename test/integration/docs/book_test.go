// SPDX-License-Identifier: Apache-2.0

package docs_test

import (
	"context"
	"encoding/json"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/tools/book"
	"github.com/maesh-dev/ichor/test/framework/tier"
)

// bookURL has the path under which the book is published. Only the test's proxy knows its host.
const bookURL = "http://book.test/ichor/"

// crawlScript follows every link from the first page and the sidebar. It returns the pages that it has reached, the
// links that lead to no file or no anchor, and the links to other sites.
const crawlScript = `(async () => {
	const base = new URL(".", location).href;
	const pages = new Map(), broken = [], outside = new Set();
	const queue = [{from: "the test", url: new URL("index.html", base)}, {from: "the test", url: new URL("toc.html", base)}];

	for (const {from, url} of queue) {
		if (url.origin !== location.origin) {
			outside.add(url.href);
			continue;
		}

		const file = url.origin + url.pathname;
		if (!pages.has(file)) {
			const response = await fetch(file);
			const html = file.endsWith(".html") ? await response.text() : "";
			const page = new DOMParser().parseFromString(html, "text/html");
			pages.set(file, response.ok && page);

			for (const element of page.querySelectorAll("[href], [src]")) {
				queue.push({from: file, url: new URL(element.getAttribute("href") ?? element.getAttribute("src"), file)});
			}
		}

		const page = pages.get(file);
		if (!page || (url.hash && !page.getElementById(decodeURIComponent(url.hash.slice(1))))) {
			broken.push(from + " -> " + url);
		}
	}

	return JSON.stringify({pages: [...pages.keys()], broken, outside: [...outside]});
})()`

func TestBookWorksInABrowser(t *testing.T) {
	chromium := findProgram(t, "chromium", "chromium-browser", "google-chrome")
	findProgram(t, "mdbook")
	findProgram(t, "mdbook-mermaid")

	site := t.TempDir()
	NewWithT(t).Expect(book.Build(t.Context(), filepath.Join(root, "docs"), site)).To(Succeed())

	browser := startBrowser(t, chromium, site)

	for name, search := range map[string]struct{ term, page string }{
		"a condition reason": {term: "EtcdQuorumAtRisk", page: "reasons.html"},
		"a field":            {term: "minHealthyElsewhere", page: "kinds/talosstorage.html"},
		"a field of Talos":   {term: "nameservers", page: "reference/ResolverConfig.html"},
		"a command":          {term: "rotate-ca", page: "how-to/rotate-ca.html"},
	} {
		t.Run("search finds "+name, func(t *testing.T) {
			g := NewWithT(t)

			g.Expect(chromedp.Do(browser, chromedp.Navigate(bookURL))).To(Succeed())
			g.Expect(evaluate(browser, `document.getElementById("mdbook-search-toggle").click()`)).Error().NotTo(HaveOccurred())
			g.Eventually(evaluate, time.Minute).WithArguments(browser, "document.activeElement.type").Should(Equal("search"))
			g.Expect(chromedp.Do(browser, chromedp.KeyEvent(search.term))).To(Succeed())

			const firstResults = `[...document.querySelectorAll("#mdbook-searchresults a")].slice(0, 10).map((a) => a.href).join()`
			g.Eventually(evaluate, time.Minute).WithArguments(browser, firstResults).Should(ContainSubstring(bookURL + search.page))
		})
	}

	for _, name := range manualPages(t) {
		if diagrams := strings.Count(page(t, name), "```mermaid"); diagrams > 0 {
			t.Run("diagrams render in "+name, func(t *testing.T) {
				g := NewWithT(t)

				g.Expect(chromedp.Do(browser, chromedp.Navigate(urlOf(name)))).To(Succeed())

				// Mermaid draws a syntax error as a picture too, but without nodes.
				const drawn = `[...document.querySelectorAll(".mermaid > svg:has(.node)")].map(() => "x").join("")`
				g.Eventually(evaluate, time.Minute).WithArguments(browser, drawn).Should(HaveLen(diagrams))
			})
		}
	}

	t.Run("no link is broken", func(t *testing.T) { checkLinks(browser, NewWithT(t), manualPages(t)) })
}

func checkLinks(browser context.Context, g Gomega, pages []string) {
	g.Expect(chromedp.Do(browser, chromedp.Navigate(bookURL))).To(Succeed())

	result, err := evaluate(browser, crawlScript)
	g.Expect(err).NotTo(HaveOccurred())

	var crawled struct{ Pages, Broken, Outside []string }

	g.Expect(json.Unmarshal([]byte(result), &crawled)).To(Succeed())
	g.Expect(crawled.Broken).To(BeEmpty())

	for _, name := range pages {
		g.Expect(crawled.Pages).To(ContainElement(urlOf(name)))
	}

	g.Expect(crawled.Outside).To(ContainElement(book.RepositoryURL + "CONTRIBUTING.md"))

	for _, link := range crawled.Outside {
		if target, inRepository := strings.CutPrefix(link, book.RepositoryURL); inRepository {
			file, _, _ := strings.Cut(target, "#")
			g.Expect(filepath.Join(root, file)).To(BeAnExistingFile())
		}
	}
}

// findProgram returns the path of the first of the programs that is installed, or skips the test.
func findProgram(t *testing.T, names ...string) string {
	t.Helper()

	for _, name := range names {
		if program, err := exec.LookPath(name); err == nil {
			return program
		}
	}

	tier.Missing(t, names[0]+" is not on the PATH; .ci/run installs it")

	return ""
}

// startBrowser starts a headless Chromium behind a proxy that serves the book, and forwards nothing.
func startBrowser(t *testing.T, chromium, site string) context.Context {
	t.Helper()

	routes := http.NewServeMux()
	routes.Handle("book.test/ichor/", http.StripPrefix("/ichor", http.FileServer(http.Dir(site))))

	proxy := httptest.NewServer(routes)
	t.Cleanup(proxy.Close)

	options := slices.Concat(chromedp.DefaultExecAllocatorOptions[:], []chromedp.ExecAllocatorOption{
		chromedp.ExecPath(chromium),
		chromedp.DisableGPU,
		chromedp.Flag("disable-quic", true),
		chromedp.Flag("disable-component-update", true),
		chromedp.Flag("no-sandbox", os.Geteuid() == 0),
		chromedp.ProxyServer(proxy.URL),
		chromedp.Flag("proxy-bypass-list", "<-loopback>"),
	})

	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), 10*time.Minute)
	t.Cleanup(cancel)

	allocator, stopAllocator := chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(stopAllocator)

	browser, stop := chromedp.NewContext(allocator)
	t.Cleanup(stop)

	return browser
}

// evaluate returns the value of a JavaScript expression, or of its promise, as a string.
func evaluate(browser context.Context, expression string) (string, error) {
	script := "(async () => String(await (" + expression + ")))()"

	return chromedp.Run(browser, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
}

// manualPages lists the Markdown files below docs.
func manualPages(t *testing.T) []string {
	t.Helper()

	var pages []string

	err := fs.WalkDir(os.DirFS(filepath.Join(root, "docs")), ".", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == ".md" {
			pages = append(pages, name)
		}

		return err
	})
	NewWithT(t).Expect(err).NotTo(HaveOccurred())

	return pages
}

func urlOf(page string) string {
	return bookURL + strings.NewReplacer("README.md", "index.html", ".md", ".html").Replace(page)
}
