package webtest_test

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
)

// TestBrowserConsoleTLS logs in, traces and bans over HTTPS: at the node itself, and through a proxy that serves the
// console under a prefix with HTTP/2.
func TestBrowserConsoleTLS(t *testing.T) {
	browser := startBrowser(t)
	cfg := testcluster.Config(t)
	cfg.Dev, cfg.AdminTLS.NodeCert = false, true
	n := testcluster.StartNode(t, cfg)
	token, err := os.ReadFile(filepath.Join(cfg.Data, "secrets", "admin.token"))
	must(t, err)

	direct := &url.URL{Scheme: "https", Host: n.Addrs().Admin}
	proxy := httputil.NewSingleHostReverseProxy(direct)
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	t.Cleanup(transport.CloseIdleConnections)
	proxy.Transport = transport
	front := httptest.NewUnstartedServer(http.StripPrefix("/ops", proxy))
	front.EnableHTTP2 = true
	front.StartTLS()
	t.Cleanup(front.Close)

	for name, address := range map[string]string{"direct": direct.String() + "/", "proxied": front.URL + "/ops/"} {
		t.Run(name, func(t *testing.T) {
			p := openTab(t, browser, name, address)
			p.sees("#door:not([hidden])", "Log in")
			for _, key := range []string{"“wrong”", "“wröng", " "} {
				p.submit("token", key)
				p.sees("#refused", "not a valid key")
				p.reload()
				p.sees("#door:not([hidden])", "Log in")
			}
			p.eval(`sessionStorage["imroute.token"] = "“wrong”"`) // as the page of 0.9.0 stored it
			p.reload()
			p.sees("#refused", "not a valid key")
			p.pictures(name + "-refused")
			p.submit("token", " “"+strings.TrimSpace(string(token))+"” ")
			p.sees("#figures", "OK")
			p.reload()

			id := name + "/main"
			must(t, failure(n.Hold(t.Context(), id, node.Handler{Message: func(node.Message) {}})))
			p.sees(".ids", id)
			p.traceWhile(id, "to "+id, func() error { return failure(n.Send(t.Context(), id, []byte("hi"))) })
			p.open("clients")
			p.submit("client", id)
			p.sees("#one-state", "Online")
			p.click("#ban")
			p.confirm("1 session ended: "+id, "Ban "+id)
		})
	}
}
