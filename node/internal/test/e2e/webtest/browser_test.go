package webtest_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	cdplog "github.com/chromedp/cdproto/log"
	cdpruntime "github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"imroute/node/internal/test/faults"
	"imroute/node/web"
	"imroute/testdata/kit/child"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// The tests of this file use a real browser: IMROUTE_BROWSER, or the first of these in the PATH.
var browsers = []string{"chromium", "chromium-browser", "google-chrome", "google-chrome-stable", "chrome-headless-shell"}

// patience limits every wait.
const patience = 3 * time.Minute

func TestMain(m *testing.M) {
	tier.PackageCI()
	os.Exit(child.Main(m))
}

// startBrowser starts a browser that ends with the test. Without a browser it skips the test. Tabs
// are opened in the returned context.
func startBrowser(t *testing.T) context.Context {
	t.Helper()
	tier.Long(t, "needs a browser")
	path := os.Getenv("IMROUTE_BROWSER")
	for _, name := range browsers {
		if path == "" {
			path, _ = exec.LookPath(name)
		}
	}
	if path == "" {
		t.Skip("no browser here: `make tools` installs chromium, or name one with IMROUTE_BROWSER")
	}
	dir := profileDir(t)
	opts := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(path), chromedp.DisableGPU, chromedp.IgnoreCertErrors, chromedp.UserDataDir(dir), chromedp.WindowSize(1200, 780))
	if os.Getuid() == 0 { // the sandbox does not run as root
		opts = append(opts, chromedp.NoSandbox)
	}
	alloc, cancelAlloc := chromedp.NewExecAllocator(context.Background(), opts...)
	t.Cleanup(cancelAlloc)
	ctx, cancel := chromedp.NewContext(alloc)
	t.Cleanup(cancel)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("the browser does not start: %v", err)
	}
	return ctx
}

func profileDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "imroute-browser-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { // the browser's child processes may still write for a moment
		_ = wait.Within(patience, func() error { return os.RemoveAll(dir) })
	})
	return dir
}

// page is all that the stories of the SDK need, so that they run in Firefox too.
type page interface {
	eval(js string) string
	reload()
	close()
}

type opener func(t *testing.T, url string) page

func inChromium(t *testing.T) opener {
	browser := startBrowser(t)
	return func(t *testing.T, url string) page { return openTab(t, browser, "page", url) }
}

// tab is one page. It fails the test when the page throws an exception or violates its policy.
type tab struct {
	t    *testing.T
	ctx  context.Context
	name string

	mu       sync.Mutex
	problems []string
	unloaded []string // scripts, which explain an empty page when the test fails
}

func openTab(t *testing.T, browser context.Context, name, url string) *tab {
	t.Helper()
	p := &tab{t: t, name: name}
	ctx, cancel := chromedp.NewContext(browser, chromedp.WithListener(p.hear))
	t.Cleanup(cancel)
	p.ctx = ctx
	// the browser lives as long as the context of the first call
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	// Only one tab of a window is in front. This makes each tab of the test behave as if it were.
	focus := chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
		_, err := cdp.Call(ctx, target, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
		return err
	})
	p.do(focus, chromedp.Navigate(url))
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s sees: %s", name, p.text("body"))
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if t.Failed() && len(p.unloaded) > 0 {
			t.Logf("%s could not load %q", name, p.unloaded)
		}
		for _, s := range p.problems {
			t.Errorf("%s: %s", name, s)
		}
	})
	return p
}

func (p *tab) hear(ev any) {
	problem := ""
	switch ev := ev.(type) {
	case *cdpruntime.EventExceptionThrown:
		problem = fmt.Sprintf("exception: %+v", ev.ExceptionDetails)
	case *cdplog.EventEntryAdded:
		if strings.HasPrefix(ev.Entry.Text, "Failed to load") && strings.HasSuffix(ev.Entry.URL, ".js") {
			p.mu.Lock()
			p.unloaded = append(p.unloaded, ev.Entry.URL+": "+ev.Entry.Text)
			p.mu.Unlock()
		}
		if ev.Entry.Source == "security" || strings.Contains(ev.Entry.Text, "Content Security Policy") {
			problem = ev.Entry.Text
		}
	}
	if problem != "" {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.problems = append(p.problems, problem)
	}
}

func (p *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		p.t.Fatalf("%s: %v", p.name, err)
	}
}

func (p *tab) reload() {
	p.t.Helper()
	p.do(chromedp.Reload())
}

func (p *tab) close() {
	p.t.Helper()
	must(p.t, chromedp.Cancel(p.ctx))
}

// typeInto avoids chromedp.SendKeys, which in 0.23.0 reads the element's attributes without their lock.
func (p *tab) typeInto(selector, text string) {
	p.t.Helper()
	p.do(chromedp.Focus(chromedp.CSS(selector), chromedp.NodeVisible), chromedp.KeyEvent(text))
}

// eval evaluates an expression that gives a string, or a promise of one.
func (p *tab) eval(js string) string {
	p.t.Helper()
	s, err := p.tryEval(js)
	if err != nil {
		p.t.Fatalf("%s: %s: %v", p.name, js, err)
	}
	return s
}

// tryEval is eval for a caller that polls. An evaluation fails if the page reloads itself meanwhile.
func (p *tab) tryEval(js string) (string, error) {
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	return chromedp.Run(ctx, chromedp.Evaluate[string](js, chromedp.EvalAwaitPromise))
}

// text returns the visible text of an element.
func (p *tab) text(selector string) string {
	s, err := p.tryEval(fmt.Sprintf("document.querySelector(%q)?.innerText ?? ''", selector))
	if err != nil {
		return err.Error()
	}
	return s
}

// sees waits until an element shows want, or shows nothing if want is empty.
func (p *tab) sees(selector, want string) {
	p.t.Helper()
	wait.For(p.t, p.name+": "+selector, func() error {
		got := p.text(selector)
		if want == "" && strings.TrimSpace(got) == "" || want != "" && strings.Contains(got, want) {
			return nil
		}
		return fmt.Errorf("it shows %q, want %q", got, want)
	})
}

func (p *tab) say(text string) {
	p.t.Helper()
	p.eval(`document.querySelector("#text").value = ""`)
	p.typeInto("#text", text+"\r")
}

// enter logs in through the page's form.
func (p *tab) enter() {
	p.t.Helper()
	p.sees("#first-node", "n1")
	p.comeIn(p.eval(`document.querySelector("#room").value`))
	p.sees("#status", "connected to ")
}

var screenshotFile = flag.String("screenshot", "", "write pictures of the pages, with names derived from this `file`.png")

// screenshot writes a picture of the tab. The flag -screenshot names the file, and suffix is added
// before its ending .png.
func (p *tab) screenshot(suffix string) {
	p.t.Helper()
	file := *screenshotFile
	if file == "" {
		return
	}
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	png, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
	if err != nil {
		p.t.Fatalf("%s: screenshot: %v", p.name, err)
	}
	file = strings.TrimSuffix(file, ".png") + suffix + ".png"
	if err := os.WriteFile(file, png, 0o600); err != nil {
		p.t.Fatal(err)
	}
	p.t.Logf("screenshot: %s", file)
}

// TestBrowserModule runs the client's tests in a browser.
func TestBrowserModule(t *testing.T) { moduleStory(t, inChromium(t)) }

// sdkPages serves an empty page, the SDK and its tests.
func sdkPages() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /v1/", web.Handler(web.Config{}))
	mux.HandleFunc("GET /client_test.mjs", func(w http.ResponseWriter, r *http.Request) {
		b, err := os.ReadFile(sdkFolder + "testdata/client_test.mjs")
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "text/javascript")
		_, _ = w.Write(b)
	})
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { w.Header().Set("Content-Type", "text/html") })
	return mux
}

func moduleStory(t *testing.T, open opener) {
	srv := httptest.NewServer(sdkPages())
	defer srv.Close()
	p := open(t, srv.URL+"/")
	out := p.eval(`import("/client_test.mjs").then(async (t) => JSON.stringify(await t.run(await import("/v1/imroute.js"))))`)
	var results []struct{ Name, Error string }
	if err := json.Unmarshal([]byte(out), &results); err != nil {
		t.Fatal(err)
	}
	if len(results) < 20 {
		t.Fatalf("only %d tests ran", len(results))
	}
	for _, r := range results {
		if r.Error != "" {
			t.Errorf("%s: %s", r.Name, r.Error)
		}
	}
}

// TestBrowserChat uses the chat page on a cluster. Two tabs on two nodes meet in a room, talk, and
// see each other type and move. Then a node is killed, and its tab reconnects to another one.
func TestBrowserChat(t *testing.T) {
	tier.Long(t, "starts a cluster and a browser")
	browser := startBrowser(t)
	c := faults.Start(t, faults.Options{Timings: faults.DefaultTimings()})
	at := func(i int, name string) string {
		return fmt.Sprintf("http://%s/#name=%s&room=lobby&node=n%d", c.Nodes[i].ClientWS, name, i+1)
	}

	ann := openTab(t, browser, "ann", at(0, "ann"))
	ann.screenshot("-door")
	ann.enter()
	ann.sees("#status", "connected to n1")
	bob := openTab(t, browser, "bob", at(2, "bob"))
	bob.enter()
	bob.sees("#status", "connected to n3")

	// Each tab sees the other one arrive.
	ann.sees("#log", "bob came in (n3, "+c.Nodes[2].ClientWS+")")
	ann.sees("#people", "bob")
	bob.sees("#people", "ann")

	// The other tab first sees the typing, and then the text.
	ann.typeInto("#text", "hel")
	bob.sees("#typing", "ann is typing…")
	ann.say("hello bob, can you hear me on n3?")
	bob.sees("#log", "hello bob, can you hear me on n3?")
	ann.sees("#log", "✓ stored")
	bob.sees("#typing", "")
	bob.say(`loud and clear <img src=x onerror="document.title='broken in'"><b>!</b>`)
	ann.sees("#log", `loud and clear <img src=x onerror="document.title='broken in'"><b>!</b>`)
	if s := ann.eval(`String(document.querySelectorAll("#log img, #log b b").length) + document.title`); !strings.HasPrefix(s, "0ann in lobby") {
		t.Errorf("markup was not escaped: %s", s)
	}

	// A tab that chooses another node moves without a gap.
	ann.eval(fmt.Sprintf(`(() => {
		const select = document.querySelector("#node");
		select.value = %q;
		select.dispatchEvent(new Event("change"));
		return "";
	})()`, c.Nodes[1].ClientWS))
	ann.sees("#status", "connected to n2")
	bob.sees("#log", "ann moved from n1 to n2")

	// Her node is killed. She reconnects elsewhere, and both continue to talk.
	c.Nodes[1].Kill(t)
	ann.sees("#log", "The connection to n2 was lost")
	ann.sees("#log", "You moved from n2 to ")
	ann.sees("#status", "connected to ")
	bob.sees("#log", "ann moved from n2 to ")
	ann.say("n2 died under me, I am still here")
	bob.sees("#log", "n2 died under me, I am still here")
	bob.say("did not notice a thing")
	ann.sees("#log", "did not notice a thing")
	ann.screenshot("")
	bob.do(chromedp.EmulateViewport(390, 780, chromedp.EmulateScale(2), chromedp.EmulateMobile))
	bob.screenshot("-phone")

	// The page shows who is in the room, on whichever node, without being told by them.
	dot := func(who, want string) {
		t.Helper()
		js := fmt.Sprintf(`[...document.querySelectorAll("#people li")].find((li) => li.title.startsWith(%q))?.dataset.online ?? "nobody"`, who+" ")
		wait.Until(t, who+"'s dot is "+want, func() bool { return bob.eval(js) == want })
	}
	dot("ann", "true")
	ann.eval(fmt.Sprintf(`import("/v1/imroute.js").then(async (m) => {
		window.ghost = new m.Client({ client: "ghost", addrs: [%q], groups: ["room:lobby"] });
		await ghost.connect();
		return "";
	})`, c.Nodes[0].ClientWS))
	dot("ghost", "true")
	ann.eval(`ghost.close().then(() => "")`)
	dot("ghost", "nobody")
	bob.screenshot("-dots")

	// The others see a user leave, whether the user logs out or closes the tab.
	cat := openTab(t, browser, "cat", at(0, "cat"))
	cat.enter()
	bob.sees("#log", "cat came in (n1, ")
	cat.do(chromedp.Navigate("about:blank"))
	bob.sees("#log", "cat left")
	ann.do(chromedp.Click(chromedp.CSS("#leave")))
	bob.sees("#log", "ann left")
	ann.sees("#enter", "Come in")

	t.Run("client", func(t *testing.T) { clientInBrowser(t, bob, c) })
}

// clientInBrowser uses the module itself against the cluster, whose second node is down. It tests
// functions that the chat page does not use.
func clientInBrowser(t *testing.T, p *tab, c *faults.Cluster) {
	program := fmt.Sprintf(`(async () => {
		const { Client, codes } = await import("/v1/imroute.js");
		const eve = new Client({ client: "eve/web", addrs: [%q], groups: ["news"] });
		const fred = new Client({ client: "fred", addrs: [%q] });
		const got = [];
		eve.on("message", (m) => got.push([m.from, m.kind, m.to, [...m.bytes].join(" ")].join("|")));
		const left = new Promise((resolve) => eve.on("left", (l) => resolve(l.group + " " + l.error.reason)));
		await Promise.all([eve.connect({ signal: AbortSignal.timeout(60000) }), fred.connect({ signal: AbortSignal.timeout(60000) })]);
		await fred.join("news");
		const out = [];
		const send = async (...args) => {
			try {
				const r = await fred.send(...args);
				out.push([r.reason, r.count].join(" "));
			} catch (err) {
				out.push([err.reason, err.class].join(" "));
			}
		};
		await send("eve/web", new Uint8Array([0, 255, 128]), { ack: "client" });
		await send("eve", "to all devices", { ack: "client" });
		await send("news", "group", { kind: "group", ack: "client" });
		await send("ev", "prefix", { kind: "prefix" });
		await send("nobody", "x");
		await fred.leave("news");
		await send("news", "again", { kind: "group", ack: "client" });
		out.push(got.join(", "));
		await fetch("/demo/nodes.json").then((r) => out.push(r.status));
		out.push(await new Promise((resolve, reject) => { // the clock that hidden pages go by
			const w = new Worker("/v1/imroute.js", { type: "module", name: "imroute-ticker" });
			w.onmessage = () => (w.terminate(), resolve("ticks"));
			w.onerror = reject;
		}));
		window.parted = left.then(async (l) => {
			await Promise.all([eve.close(), fred.close()]);
			return l + ", " + eve.error.reason + " " + eve.state.kind;
		});
		return out.join("\n");
	})()`, c.Nodes[0].ClientWS, c.Nodes[2].ClientWS)
	want := strings.Join([]string{
		// fred does not listen, so he acknowledges nothing
		"delivered 0", "delivered 1", "delivered 1", "delivered 1", "offline final", "delivered 1",
		"fred|client||0 255 128, fred|client||" + codes("to all devices") + ", fred|group|news|" + codes("group") +
			", fred|prefix|ev|" + codes("prefix") + ", fred|group|news|" + codes("again"),
		"200", "ticks",
	}, "\n")
	if got := p.eval(program); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
	out, err := http.Post("http://"+c.Nodes[0].AdminAddr+"/v1/groups/news/close", "application/json", strings.NewReader("{}"))
	if err != nil || out.StatusCode != http.StatusOK {
		t.Fatalf("closing the group: %v, %v", out, err)
	}
	if got, want := p.eval("window.parted"), "news group_closed, bye closed"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// codes returns a text's bytes as numbers.
func codes(s string) string { return strings.Trim(fmt.Sprint([]byte(s)), "[]") }
