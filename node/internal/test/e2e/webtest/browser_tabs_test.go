package webtest_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"imroute/node/web"
)

// TestBrowserTabs opens the chat page twice under one name. Both tabs stay, and show the same counts.
func TestBrowserTabs(t *testing.T) {
	browser := startBrowser(t)
	c := startAlone(t)
	open := func(name string) *tab {
		p := openTab(t, browser, name, fmt.Sprintf("http://%s/#name=%s&room=tea", c.Nodes[0].ClientWS, name))
		p.enter()
		return p
	}
	first, second, bob := open("ann"), open("ann"), open("bob")
	bob.goTo("ann", "ann")
	for _, text := range []string{"one", "two", "three"} {
		bob.say(text)
	}
	const badge = `[data-key="client bob"] .unread`
	first.sees(badge, "3")
	second.do(chromedp.Reload())
	second.sees(badge, "3")
	second.say("from the second tab")
	first.sees("#log .mine", "from the second tab")
	first.sees("#status", "connected to n1")

	// On a phone, the status and the badge are whole and on the screen.
	first.do(chromedp.EmulateViewport(360, 700, chromedp.EmulateScale(2), chromedp.EmulateMobile))
	first.screenshot("-tabs-phone")
	for _, selector := range []string{"#back .unread", "#status-text"} {
		got := first.eval(fmt.Sprintf(`(() => {
			const e = document.querySelector(%q), box = e.getBoundingClientRect();
			return String(box.width > 0 && box.left >= 0 && box.right <= innerWidth && e.scrollWidth <= e.clientWidth);
		})()`, selector))
		if got != "true" {
			t.Errorf("%s is cut off", selector)
		}
	}

	second.screenshot("-tabs")
	second.choose("client bob")
	second.sees("#log", "three")
	first.sees(badge, "")
	bob.sees("#log", "✓✓ seen")
}

// leavingPage sends a last message from a listener that is younger than the SDK's. Its listener for unload keeps it out
// of the browser's cache of pages.
const leavingPage = `(async () => {
	const { Client } = await import("/v1/imroute.js");
	const client = new Client({ client: "ann", groups: ["tea"] });
	await client.connect();
	await client.send("tea", "here", { kind: "group", timeout: 60000 });
	addEventListener("pagehide", () => client.send("bob", "gone", { ack: "none" }));
	addEventListener("unload", () => {});
	return "ready";
})()`

// TestBrowserLeaves checks that a page which goes away says bye, so that the node keeps nothing for it.
func TestBrowserLeaves(t *testing.T) {
	browser := startBrowser(t)
	site := "http://" + startAlone(t).Nodes[0].ClientWS + "/"
	bob, ann := openTab(t, browser, "bob", site), openTab(t, browser, "ann", site)
	bob.eval(`(async () => {
		const { Client } = await import("/v1/imroute.js");
		window.bob = new Client({ client: "bob" });
		window.last = new Promise((resolve) => bob.on("message", (m) => resolve(m.text)));
		await bob.connect();
		return "";
	})()`)
	ann.eval(leavingPage)
	ann.do(chromedp.Reload())
	got := bob.eval(`(async () => {
		await new Promise((resolve) => bob.watch(["ann"], (p) => p.online || resolve()));
		const reason = await bob.send("tea", "anybody?", { kind: "group" }).then((r) => r.reason, (err) => err.reason);
		return await last + " " + reason;
	})()`)
	if got != "gone offline" {
		t.Errorf("the page's last message, and the result of one to its group: %s", got)
	}
}

// cachedPage is each page of a site. The first one goes to the second, which stores a message and goes back.
const cachedPage = `<!doctype html><script type="module">
import { Client } from "/v1/imroute.js";
const report = (text) => fetch("/report", { method: "POST", body: text });
const naming = %q, autoDevice = naming === "tabs";
const id = naming === "devices" ? "ann" + location.pathname : "ann";
const client = new Client({ addrs: [%q], client: id, autoDevice, storage: localStorage, saveViews: true });
const until = async (holds) => { while (!(await holds())) await new Promise((resolve) => setTimeout(resolve, 20)); };
const hasLock = async () => !autoDevice || (await navigator.locks.query()).held.some((lock) => lock.name.endsWith(client.id));
const store = (text) => (client.inbox.thread("bob").enqueue(text), until(() => client.inbox.unsent.getSnapshot().length === 0));
const [navigation] = performance.getEntriesByType("navigation");
addEventListener("pageshow", (e) => e.persisted && until(hasLock).then(() => store("back")).then(() => report("restored")));
await client.connect();
await store(location.pathname);
await until(() => localStorage.getItem("imroute.views.:ann")?.includes(location.pathname));
await until(() => !autoDevice || !Object.keys(localStorage).some((key) => key.startsWith("imroute.outbox.")));
if (navigation.type === "back_forward") report("loaded again: " + JSON.stringify(navigation.notRestoredReasons));
else if (location.pathname === "/first") location.href = "/second";
else history.back();
</script>`

// TestBrowserBack checks that a page with a storage returns from the back/forward cache, and then works as before.
func TestBrowserBack(t *testing.T) {
	for _, naming := range []string{"tabs", "devices", "one id"} {
		t.Run(naming, func(t *testing.T) { backStory(t, naming) })
	}
}

func backStory(t *testing.T, naming string) {
	browser := startBrowser(t)
	node, reports := startAlone(t).Nodes[0], make(chan string, 1)
	mux := http.NewServeMux()
	mux.Handle("GET "+web.PathModule, web.Handler(web.Config{}))
	mux.HandleFunc("GET /{page}", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, cachedPage, naming, node.ClientWS) })
	mux.HandleFunc("POST /report", func(_ http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body) // a part fails the test
		reports <- string(text)
	})
	site := httptest.NewServer(mux)
	t.Cleanup(site.Close)
	openTab(t, browser, "site", site.URL+"/first")
	select {
	case got := <-reports:
		if got != "restored" {
			t.Errorf("after Back, the page was %s", got)
		}
	case <-time.After(patience):
		t.Error("the page has not returned")
	}
}

// app makes a client whose page counts as hidden. Its node does not matter.
const app = `
if (globalThis.document) {
	Object.defineProperty(document, "visibilityState", { value: "hidden" });
	window.Worker = class extends Worker {
		constructor(...args) {
			super(...args);
			this.addEventListener("message", () => (document.body.textContent = "ticks"));
		}
	};
	window.client = new Client({ client: "ann", autoDevice: true, background: true });
	client.connect();
}`

// TestBrowserApps loads the SDK in the ways that applications do.
func TestBrowserApps(t *testing.T) {
	browser := startBrowser(t)
	sdk, err := os.ReadFile(sdkFolder + "imroute.js")
	if err != nil {
		t.Fatal(err)
	}
	elsewhere := httptest.NewServer(web.Handler(web.Config{}))
	defer elsewhere.Close()
	importing := func(url string) string { return fmt.Sprintf("import { Client } from %q;%s", url, app) }
	for name, way := range map[string]struct{ script, policy string }{
		"bundled":                  {string(sdk) + app, "worker-src 'self' blob:"},
		"from another origin":      {importing(elsewhere.URL + web.PathModule), "worker-src blob:"},
		"from the page's own node": {importing(web.PathModule), "worker-src 'self'"},
	} {
		t.Run(name, func(t *testing.T) {
			mux := http.NewServeMux()
			mux.Handle("GET "+web.PathModule, web.Handler(web.Config{}))
			mux.HandleFunc("GET /app.js", func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "text/javascript")
				fmt.Fprint(w, way.script)
			})
			mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Security-Policy", way.policy)
				fmt.Fprint(w, `<!doctype html><script type="module" src="/app.js"></script>`)
			})
			site := httptest.NewServer(mux)
			t.Cleanup(site.Close)
			p := openTab(t, browser, name, site.URL+"/")
			p.sees("body", "ticks")
			if name == "bundled" {
				checkDeviceNames(p)
			}
		})
	}
}

func checkDeviceNames(p *tab) {
	id := p.eval("client.id")
	p.do(chromedp.Reload())
	p.sees("body", "ticks")
	if again := p.eval("client.id"); again != id || !strings.HasPrefix(id, "ann/web-") {
		p.t.Errorf("the id is %s, and %s after a reload", id, again)
	}
	// Like a duplicated tab, a window that the page opens gets a copy of sessionStorage.
	other := p.eval(`new Promise((resolve) => {
		const copy = open("/");
		const timer = setInterval(() => copy.client && (clearInterval(timer), resolve(copy.client.id)), 20);
	})`)
	if other == id || !strings.HasPrefix(other, "ann/web-") {
		p.t.Errorf("the id is %s, and %s in a copy of the tab", id, other)
	}
}
