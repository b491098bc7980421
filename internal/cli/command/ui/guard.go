// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// maxBody limits a submitted form. A TalosConfigPatch has at most 700 KiB, which URL encoding can triple.
const maxBody = 3 << 20

var securityHeaders = map[string]string{
	"Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
	"Cache-Control":                "no-store",
	"Cross-Origin-Opener-Policy":   "same-origin",
	"Cross-Origin-Resource-Policy": "same-origin",
	"Referrer-Policy":              "same-origin",
	"X-Content-Type-Options":       "nosniff",
}

// Listen listens on a loopback address, and rejects all others. It resolves no names.
func Listen(address string) (net.Listener, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, errors.New("must be HOST:PORT, for example 127.0.0.1:8080")
	}

	if host == "localhost" {
		host = "127.0.0.1"
	}

	if ip, err := netip.ParseAddr(host); err != nil || !ip.IsLoopback() {
		return nil, errors.New("must be a loopback address such as 127.0.0.1 or [::1]; to reach it from another computer, forward the port with SSH")
	}

	return net.Listen("tcp", net.JoinHostPort(host, port))
}

// Guard admits only the requests of a browser that has opened its URL.
type Guard struct {
	next          http.Handler
	address, port string
	token         string
}

// NewGuard protects a handler that is served at the address, with a new random token.
func NewGuard(next http.Handler, address net.Addr) *Guard {
	_, port, _ := net.SplitHostPort(address.String()) // A TCP address always has a port.

	return &Guard{next: next, address: address.String(), port: port, token: rand.Text()}
}

// URL returns the address to open. It contains the token.
func (g *Guard) URL() string { return fmt.Sprintf("http://%s/?token=%s", g.address, g.token) }

// cookieName includes the port, because all ports of a host share their cookies.
func (g *Guard) cookieName() string { return "ichor-ui-" + g.port }

// ServeHTTP implements http.Handler.
func (g *Guard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	for name, value := range securityHeaders {
		w.Header().Set(name, value)
	}

	cookie, cookieErr := r.Cookie(g.cookieName())

	switch {
	case !g.isOwnHost(r.Host):
		http.Error(w, "Unexpected Host header. Open the URL that the ui command printed.", http.StatusForbidden)
	case !isSameOrigin(r):
		http.Error(w, "Requests from other sites are rejected.", http.StatusForbidden)
	case r.Method == http.MethodGet && g.isToken(r.URL.Query().Get("token")):
		g.signIn(w, r)
	case cookieErr != nil || !g.isToken(cookie.Value):
		http.Error(w, "The token is missing or wrong. Open the URL that the ui command printed.", http.StatusUnauthorized)
	default:
		r.Body = http.MaxBytesReader(w, r.Body, maxBody)
		g.next.ServeHTTP(w, r)
	}
}

// isOwnHost reports whether a Host header names this server, against DNS rebinding. Browsers omit port 80 from it.
func (g *Guard) isOwnHost(host string) bool {
	withPort := []string{host, host + ":80"}

	return slices.Contains(withPort, g.address) || slices.Contains(withPort, "localhost:"+g.port)
}

// isSameOrigin accepts this site's requests, and links to a page from other sites. Every POST has an Origin header.
func isSameOrigin(r *http.Request) bool {
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead

	if origin := r.Header.Get("Origin"); origin != "" || !reads {
		return origin == "http://"+r.Host
	}

	site := r.Header.Get("Sec-Fetch-Site")

	return site == "" || site == "same-origin" || r.Header.Get("Sec-Fetch-Dest") == "document"
}

func (g *Guard) isToken(candidate string) bool {
	return subtle.ConstantTimeCompare([]byte(candidate), []byte(g.token)) == 1
}

// signIn moves the token from the URL to a cookie, so that the URLs of views can be shared.
func (g *Guard) signIn(w http.ResponseWriter, r *http.Request) {
	http.SetCookie(w, &http.Cookie{Name: g.cookieName(), Value: g.token, Path: "/", HttpOnly: true, SameSite: http.SameSiteLaxMode})

	query := r.URL.Query()
	query.Del("token")

	// A path that starts with two slashes would name another host.
	target := url.URL{Path: "/" + strings.TrimLeft(r.URL.Path, `/\`), RawQuery: query.Encode()}
	http.Redirect(w, r, target.String(), http.StatusSeeOther)
}
