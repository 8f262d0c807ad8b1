package webtest_test

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// hostile is a client id that harms a page which takes it for markup, or which expects short ids.
var hostile = `<img src=x onerror=alert(1)>&"'` + strings.Repeat("long", 40) + "/%2e"

// connect logs clients in at a node and disconnects them at the end of the test.
func connect(t *testing.T, n *faults.Node, ids ...string) {
	t.Helper()
	connectIn(t, n.ClientTCP, "", ids...)
}

func connectIn(t *testing.T, addr, tenant string, ids ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var wg sync.WaitGroup
	slots := make(chan struct{}, 32)
	for _, id := range ids {
		wg.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			c, err := client.Dial(ctx, client.Config{Addrs: []string{addr}, Tenant: tenant, Client: id, OnMessage: func(client.Message) {}})
			if err != nil {
				t.Errorf("%s: %v", id, err)
				return
			}
			t.Cleanup(func() {
				ctx, cancel := context.WithTimeout(context.Background(), patience)
				defer cancel()
				_ = c.Close(ctx) // its node may be gone
			})
		})
	}
	wg.Wait()
	if t.Failed() {
		t.FailNow()
	}
}

// click clicks an element wherever it is at that moment: a live page moves its elements.
func (p *tab) click(selector string) {
	p.t.Helper()
	p.eval(fmt.Sprintf("document.querySelector(%q).click() ?? ''", selector))
}

// pictures takes screenshots of a view: on a phone and on wide screens, light and dark.
func (p *tab) pictures(name string) {
	p.t.Helper()
	if *screenshotFile == "" {
		return
	}
	for _, screen := range []struct {
		width  int64
		scheme string
	}{{360, "light"}, {360, "dark"}, {1600, "dark"}, {1200, "light"}} {
		p.do(chromedp.EmulateViewport(screen.width, 900), chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
			_, err := cdp.Call(ctx, target, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
				Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: screen.scheme}},
			})
			return err
		}))
		if wide := p.eval(`String(document.documentElement.scrollWidth)`); wide != fmt.Sprint(screen.width) {
			p.t.Errorf("%s is %s pixels wide on a screen of %d", name, wide, screen.width)
		}
		p.screenshot(fmt.Sprintf("-%s-%d-%s", name, screen.width, screen.scheme))
	}
}

// find types the beginning of a client id.
func (p *tab) find(prefix string) {
	p.t.Helper()
	p.eval(fmt.Sprintf(`(() => {
		const field = document.querySelector("#client");
		field.value = %q;
		field.dispatchEvent(new Event("input", { bubbles: true }));
		return "";
	})()`, prefix))
}

// TestBrowserConsole operates a cluster with the console. It looks a client up, kicks and bans it,
// drains a node with a thousand clients, and watches a node die. Then its own node dies.
func TestBrowserConsole(t *testing.T) {
	tier.Long(t, "starts a cluster and a browser")
	browser := startBrowser(t)
	c := faults.Start(t, faults.Options{Timings: faults.DefaultTimings()})
	connect(t, c.Nodes[1], hostile, "bob", "bob/phone")
	p := openTab(t, browser, "console", "http://"+c.Nodes[0].AdminAddr+"/")
	p.sees("#figures", "OK")
	p.sees("#nodes", "n3")
	p.sees("#link-rows", "ms")
	p.sees("#figures", "1 node")
	p.pictures("cluster")
	t.Run("phone", func(t *testing.T) { navigationStays(t, p) })

	// A client whose id looks like markup is found by its beginning, and has a page.
	p.click(`nav a[href="#clients"]`)
	p.sees("#online-list", hostile)
	if since := p.text("#online-list td:nth-child(4)"); !regexp.MustCompile(`\d\d:\d\d:\d\d$`).MatchString(since) {
		t.Errorf("a client that came before the page was opened is connected since %q", since)
	}
	p.pictures("online")
	p.typeInto("#client", "<img")
	p.sees("#online-note", "1 in all")
	p.click("#online-list a")
	p.sees("#one-name", hostile)
	p.sees("#one-facts", "127.0.0.1:")
	p.pictures("hostile")
	t.Run("trace", func(t *testing.T) { traceMessage(t, p, c) })

	// Kick closes the session, and the client may return. Ban keeps the client out.
	p.eval(`location.hash = "client=bob"`)
	p.sees("#one-facts", "n2")
	p.sees("#device-list", "bob/phone")
	p.pictures("client")
	p.click("#kick")
	p.sees("#ask", "Only a ban prevents the next login")
	p.pictures("ask")
	p.click("#ask-yes")
	p.sees("#said", "bob was kicked from 2 sessions.")
	p.click("#ban")
	p.sees("#ask", "every login is refused")
	p.pictures("ban")
	p.click("#ask-yes")
	p.sees("#one-facts", "until")
	p.sees("#one-state", "Offline")
	p.pictures("banned")
	p.click("#lifts button")
	p.confirm("bob may log in again.", "Lift the ban of bob")

	t.Run("thousand", func(t *testing.T) { thousandMove(t, p, c) })

	// A dead node is a problem with a remedy.
	p.click(`nav a[href="#cluster"]`)
	c.Nodes[2].Kill(t)
	p.sees("#problems", "node n3 is down")
	p.sees("#problems", "imctl node remove n3")
	p.sees("#nodes", "down")
	p.pictures("problem")

	// The page's own node dies, too. The page names the console of the last node, which says what
	// is missing.
	c.Nodes[0].Kill(t)
	p.sees("#trouble", "has not answered since")
	p.pictures("gone")
	p.click("#trouble a")
	p.sees("#figures", "No quorum")
	p.sees("#problems", "start the missing ones")
	p.pictures("quorum")
	c.Nodes[0].Start(t)
	p.sees("#figures", "Degraded")
}

// navigationStays scrolls to the end of a long view on a phone.
func navigationStays(t *testing.T, p *tab) {
	p.do(chromedp.EmulateViewport(360, 640))
	defer p.do(chromedp.EmulateViewport(1200, 900))
	hidden := p.eval(`(() => {
		scrollTo(0, document.body.scrollHeight);
		if (scrollY === 0) return "the page does not scroll";
		const outside = ({ top, left, right }) => top < 0 || left < 0 || right > innerWidth;
		return [...document.querySelectorAll("nav a")].filter((a) => outside(a.getBoundingClientRect())).join(" ");
	})()`)
	if hidden != "" {
		t.Errorf("out of view: %s", hidden)
	}
}

// traceMessage follows what becomes of a message to the client whose page is open.
func traceMessage(t *testing.T, p *tab, c *faults.Cluster) {
	if r, err := http.Get("http://" + c.Nodes[0].AdminAddr + "/v1/trace"); err != nil || r.StatusCode == http.StatusNotFound {
		t.Skip("this version does not trace messages")
	}
	p.click("#trace-start")
	p.sees("#trace-note", "on 3 nodes")
	if _, err := c.Nodes[2].Admin().Send(t.Context(), admin.SendRequest{From: "shop", To: hostile, Payload: new("hello"), Ack: admin.AckClient}); err != nil {
		t.Fatal(err)
	}
	p.sees("#trace-list", "shop → "+hostile+", 5 B")
	p.sees("#trace-list", "acknowledged")
	p.sees("#trace-list", "+0 ms")
	p.pictures("trace")
	p.click("#trace-start")
	p.sees("#trace-note", "")
	p.sees("#one-facts", "from shop, 5 B")
}

// thousandMove moves a thousand clients to other nodes while the console lists them.
func thousandMove(t *testing.T, p *tab, c *faults.Cluster) {
	ids := make([]string, 1000)
	for i := range ids {
		ids[i] = fmt.Sprintf("user-%04d", i)
	}
	p.click(`nav a[href="#cluster"]`)
	connect(t, c.Nodes[1], ids...)
	p.sees("#figures", "1,00")
	p.pictures("thousand")

	p.click(`nav a[href="#clients"]`)
	p.sees("#online-note", "1–50 of 1,001 in all tenants, unsorted") // more than one request returns
	p.turn("online", "Next page")
	p.sees("#online-note", "51–100 of 1,001")
	p.find("user-")
	p.sees("#online-note", "1–50 of 1,000")
	p.eval(`(() => {
		window.most = 0; // elements of the page at any time
		new MutationObserver(() => (window.most = Math.max(window.most, document.querySelectorAll("*").length)))
			.observe(document.body, { childList: true, subtree: true });
		return "";
	})()`)
	if _, err := c.Nodes[0].Admin().Drain(t.Context(), "n2", false); err != nil {
		t.Fatal(err)
	}
	p.pictures("moving")
	c.Await(t, "n2 to be empty", patience, func(ctx context.Context) error {
		n, err := c.Nodes[0].Admin().Node(ctx, "n2")
		if err == nil && n.Clients > 0 {
			err = fmt.Errorf("%d clients are left", n.Clients)
		}
		return err
	})
	// The list shows where the clients are now, and goes on.
	wait.Until(t, "the list shows no client at n2", func() bool {
		at := p.eval(`[...new Set([...document.querySelectorAll("#online-list td:nth-child(3)")].map((td) => td.textContent))].sort().join(" ")`)
		return at != "" && !strings.Contains(at, "n2")
	})
	p.find("user-last")
	p.sees("#online-note", "nobody")
	connect(t, c.Nodes[0], "user-last")
	p.sees("#online-list", "user-last")
	most := 0
	if _, err := fmt.Sscan(p.eval("String(window.most)"), &most); err != nil || most == 0 || most > 1200 {
		t.Errorf("the page had %d elements, want at most 1200", most)
	}

	p.click(`nav a[href="#cluster"]`)
	p.sees("#problems", "node n2 is draining")
	p.click("#nodes tr:nth-child(2) button")
	p.sees("#said", "n2 takes clients again")
	p.sees("#figures", "OK")
	p.click("#nodes tr:nth-child(3) button")
	p.sees("#ask", "move to other nodes")
	p.pictures("drain")
	p.click("#ask-yes")
	p.sees("#nodes tr:nth-child(3)", "draining")
}
