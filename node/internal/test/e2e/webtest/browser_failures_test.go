package webtest_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"

	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/web"
)

// faultyProxy answers 503 for one path, until the test chooses another.
type faultyProxy struct {
	url     string
	failing atomic.Value // the path
}

func startFaultyProxy(t *testing.T, next http.Handler, failing string) *faultyProxy {
	f := &faultyProxy{}
	f.failing.Store(failing)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == f.failing.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		next.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	f.url = server.URL
	return f
}

// TestBrowserFailedRequests: the pages recover by themselves from a failed request, and do not act on a missing or late answer.
func TestBrowserFailedRequests(t *testing.T) {
	browser := startBrowser(t)
	n := testcluster.Start(t, 1).Nodes[0]
	connectIn(t, n.Addrs().ClientTCP, "acme", "ann")
	proxy := startFaultyProxy(t, httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.Addrs().Admin}), "/console/lists.js")

	// First a script is missing, and then the answer that says who is logged in.
	p := openTab(t, browser, "console", proxy.url+"/#bans")
	p.sees("#loading", "Loading")
	proxy.failing.Store("/v1/caller")
	p.sees("#trouble", "503")
	p.gives(`document.querySelector("#door").hidden`, "true")
	proxy.failing.Store("")
	p.sees("#bans-note", "none in all tenants")
	p.gives(all("#loading, #trouble", "e.hidden"), "true|true")

	// A key is kept while the node cannot check it, and the user can give it up.
	proxy.failing.Store("/v1/caller")
	p.eval(`String(addEventListener("pagehide", () => sessionStorage.setItem("imroute.token", "secret")))`)
	p.reload()
	p.sees("#trouble", "503")
	p.gives(`sessionStorage.getItem("imroute.token")`, "secret")
	p.until(`document.querySelector("#leave").checkVisibility()`)
	p.click("#leave")
	p.sees("#door:not([hidden])", "Log in")
	p.gives(all("#holders small", `e.textContent !== ""`), "true") // a caption is no data of the cluster

	// Without the list of routes, the page does not know the tenant of ann.
	proxy.failing.Store("/v1/routes")
	p.reload()
	p.sees("#bans-note", "none in all tenants")
	p.submit("ban-client", "ann")
	p.sees("#said", "Nothing is banned")
	p.gives(`document.querySelector("#ask").open`, "false")
	proxy.failing.Store("")

	// The question before a ban waits for a lookup. Meanwhile, the user has opened another question, or another view.
	const lateBan = `(async () => {
		const [{ askBan }, { ask }] = await Promise.all([import("/console/bans.js"), import("/console/page.js")]);
		const dialog = document.querySelector("#ask");
		let late = askBan("ann", "acme");
		ask({ title: "Kick bob?", text: "", button: "Kick" }, () => {});
		await late;
		const title = document.querySelector("#ask-title").textContent;
		dialog.close();
		late = askBan("ann", "acme");
		location.hash = "clients";
		await late;
		return title + " " + dialog.open;
	})()`
	if got, want := p.eval(lateBan), "Kick bob? false"; got != want {
		t.Errorf("after late answers: got %q, want %q", got, want)
	}

	nodes := func() []web.Node { return []web.Node{{Name: "n1", Addr: "127.0.0.1:1", Up: true}} }
	proxy = startFaultyProxy(t, web.Handler(web.Config{Demo: true, Nodes: nodes}), "/demo/dom.js")
	chat := openTab(t, browser, "chat", proxy.url+"/")
	proxy.failing.Store("")
	chat.sees("#first-node", "n1")
}
