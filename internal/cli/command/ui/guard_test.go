// SPDX-License-Identifier: Apache-2.0

package ui_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	. "github.com/onsi/gomega"

	"github.com/maesh-dev/ichor/internal/cli/command/ui"
)

func TestListenOnlyOnLoopback(t *testing.T) {
	g := NewWithT(t)

	for _, address := range []string{":0", "0.0.0.0:0", "[::]:0", "192.0.2.1:0", "ui.invalid:0"} {
		g.Expect(ui.Listen(address)).Error().To(MatchError(ContainSubstring("must be a loopback address")), address)
	}

	g.Expect(ui.Listen("8080")).Error().To(MatchError(ContainSubstring("must be HOST:PORT")))

	listener, err := ui.Listen("localhost:0")
	g.Expect(err).NotTo(HaveOccurred())
	g.Expect(listener.Addr().String()).To(HavePrefix("127.0.0.1:"))
	g.Expect(listener.Close()).To(Succeed())
}

// The web UI must be usable only by whoever has its printed URL. The guard exchanges that URL's random token for a
// cookie, with a redirect (303). It rejects requests without either (401), and those for another host or from another
// site, except plain links (403). 204 means that the request reached the handler.
func TestRequestsNeedTheTokenAndTheSameOrigin(t *testing.T) {
	const own = "http://127.0.0.1:8080"

	g := NewWithT(t)
	address := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 8080}
	guard := ui.NewGuard(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }), address)
	g.Expect(guard.URL()).NotTo(Equal(ui.NewGuard(nil, address).URL()))

	printed, err := url.Parse(guard.URL())
	g.Expect(err).NotTo(HaveOccurred())

	token := printed.Query().Get("token")
	cookie := "ichor-ui-8080=" + token

	type headers = map[string]string

	for name, test := range map[string]struct {
		method, url string
		headers     headers
		want        int
		location    string
	}{
		"no token":            {url: own + "/", want: 401},
		"asset without token": {url: own + "/assets/style.css", want: 401},
		"wrong token":         {url: own + "/?token=wrong", want: 401},
		"wrong cookie":        {url: own + "/", headers: headers{"Cookie": cookie + "x"}, want: 401},
		"token":               {url: own + "/clusters/a/b?q=x&token=" + token, want: 303, location: "/clusters/a/b?q=x"},
		"token, two slashes":  {url: own + "//other.invalid/?token=" + token, want: 303, location: "/other.invalid/"},
		"cookie":              {url: own + "/", headers: headers{"Cookie": cookie}, want: 204},
		"localhost":           {url: "http://localhost:8080/", headers: headers{"Cookie": cookie}, want: 204},
		"other host":          {url: "http://other.invalid:8080/?token=" + token, headers: headers{"Cookie": cookie}, want: 403},
		"other port":          {url: "http://127.0.0.1:8081/", headers: headers{"Cookie": cookie}, want: 403},
		"other origin":        {url: own + "/", headers: headers{"Cookie": cookie, "Origin": "http://127.0.0.1:8081"}, want: 403},
		"embedded elsewhere":  {url: own + "/", headers: headers{"Cookie": cookie, "Sec-Fetch-Site": "same-site", "Sec-Fetch-Dest": "image"}, want: 403},
		"link from elsewhere": {url: own + "/", headers: headers{"Cookie": cookie, "Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "document"}, want: 204},
		"post":                {method: "POST", url: own + "/", headers: headers{"Cookie": cookie, "Origin": own}, want: 204},
		"post without origin": {method: "POST", url: own + "/", headers: headers{"Cookie": cookie}, want: 403},
		"post, null origin":   {method: "POST", url: own + "/", headers: headers{"Cookie": cookie, "Origin": "null"}, want: 403},
	} {
		t.Run(name, func(t *testing.T) {
			g := NewWithT(t)

			request := httptest.NewRequest(test.method, test.url, nil)
			response := httptest.NewRecorder()
			for header, value := range test.headers {
				request.Header.Set(header, value)
			}

			guard.ServeHTTP(response, request)
			g.Expect(response.Code).To(Equal(test.want), name)
			g.Expect(response.Header().Get("Location")).To(Equal(test.location), name)
			g.Expect(response.Header().Get("Content-Security-Policy")).To(And(HavePrefix("default-src 'none';"), Not(ContainSubstring("unsafe"))), name)
			g.Expect(response.Body.String()).NotTo(ContainSubstring(token), name)

			if test.location != "" {
				g.Expect(response.Header().Get("Set-Cookie")).To(Equal(cookie+"; Path=/; HttpOnly; SameSite=Lax"), name)
			} else {
				g.Expect(response.Header()).NotTo(HaveKey("Set-Cookie"), name)
			}
		})
	}
}
