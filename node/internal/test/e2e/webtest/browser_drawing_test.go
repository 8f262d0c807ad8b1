package webtest_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"imroute/node/client"
	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// card selects a node in the drawing.
func card(node string) string { return fmt.Sprintf(`.cards > [data-key=%q]`, node) }

// matches waits until the text of an element matches a pattern, and returns the groups.
func (p *tab) matches(selector, pattern string) (groups []string) {
	p.t.Helper()
	wait.For(p.t, p.name+": "+selector, func() error {
		text := p.text(selector)
		if groups = regexp.MustCompile(pattern).FindStringSubmatch(text); groups == nil {
			return fmt.Errorf("it shows %q, want %s", text, pattern)
		}
		return nil
	})
	return groups[1:]
}

// pressButton uses a button by keyboard.
func (p *tab) pressButton(label string) {
	p.t.Helper()
	p.typeInto(fmt.Sprintf("button[aria-label=%q]:enabled", label), "\r")
}

// until waits until an expression is true.
func (p *tab) until(js string) {
	p.t.Helper()
	p.gives("Boolean("+js+")", "true")
}

func TestBrowserDrawing(t *testing.T) {
	tier.Long(t, "starts a cluster and a browser")
	browser := startBrowser(t)
	c := faults.Start(t, faults.Options{Timings: faults.DefaultTimings(), Zones: true})
	connect(t, c.Nodes[1], hostile)
	bob := dial(t, client.Config{Addrs: []string{c.Nodes[2].ClientTCP}, Client: "bob", Groups: []string{"lobby"}})
	ann := dial(t, client.Config{Addrs: []string{c.Nodes[0].ClientTCP}, Client: "ann"})
	p := openTab(t, browser, "console", "http://"+c.Nodes[0].AdminAddr+"/")
	p.matches(".zones", `(?s)Zone a.*n1.*ann.*Zone b.*n2.*Zone c.*n3.*bob`)
	p.sees(".zones", "leader")
	p.sees(card("n2"), hostile)
	p.until(`!document.querySelector("#drawing img")`)

	// The trace of a member shows the hop of its group's message.
	p.typeInto(card("n3")+" .ids button", "\r")
	wait.For(t, "the path", func() error {
		if _, err := ann.SendTo(t.Context(), client.ToGroup("lobby"), []byte("hi")); err != nil {
			return err
		}
		if got := p.text(".caption"); got != "ann to lobby: n1 → n3." {
			return fmt.Errorf("the caption is %q", got)
		}
		return nil
	})
	p.until(`document.querySelectorAll(".arrows path").length === 1`)
	p.until(`document.getAnimations().length === 0`)
	p.pictures("drawing")
	must(t, bob.Close(t.Context()))

	// Many ids are counted, and can be searched.
	var crowd []string
	for i := range 200 {
		crowd = append(crowd, fmt.Sprintf("user%03d", i))
	}
	connect(t, c.Nodes[2], crowd...)
	p.sees(card("n3"), "200 ids")
	p.until(`!document.querySelector(".ids button")`)
	p.typeInto(".search", "user19")
	p.until(`document.querySelectorAll(".ids button").length === 10`)

	c.Nodes[2].Kill(t)
	moved := p.matches(".events", `n3 was declared down\. 200 ids added within [\d.]+ s: (\d+) to n[12], (\d+) to n[12]\.`)
	if sum := p.eval(fmt.Sprintf("String(%s + %s)", moved[0], moved[1])); sum != "200" {
		t.Errorf("%s ids have moved", sum)
	}
	p.sees(card("n3"), "down · 0 ids")

	// Another view asks for nothing of this.
	p.click(`a[href="#keys"]`)
	requests := func(path string) string {
		return fmt.Sprintf(`performance.getEntriesByType("resource").filter((r) => r.name.includes(%q)).length`, path)
	}
	for range 2 { // the first turn outlasts a request that was on its way
		p.eval(`performance.clearResourceTimings() ?? ""`)
		p.until(requests("/v1/overview") + " > 0")
	}
	if got := p.eval("String(" + requests("/v1/routes") + ")"); got != "0" {
		t.Errorf("%s requests for routes", got)
	}
}

func dial(t *testing.T, cfg client.Config) *client.Client {
	t.Helper()
	cfg.OnMessage = func(client.Message) {}
	c, err := client.Dial(t.Context(), cfg)
	must(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		_ = c.Close(ctx) // its node may be gone
	})
	return c
}

// startDev runs "imctl dev" until stop is called or the test ends, and returns the address of its page.
func startDev(t *testing.T, portBase int, args ...string) (url string, stop func()) {
	t.Helper()
	cmd := exec.Command(faults.Binary(t), "dev", "--no-context", "--output", "json", "--port-base", fmt.Sprint(portBase))
	cmd.Args = append(cmd.Args, args...)
	cmd.Stderr = t.Output()
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	stop = sync.OnceFunc(func() {
		must(t, cmd.Process.Signal(os.Interrupt))
		must(t, cmd.Wait())
	})
	t.Cleanup(stop)
	var started struct{ Page string }
	must(t, json.NewDecoder(bufio.NewReader(out)).Decode(&started))
	return started.Page, stop
}

// inChat is an element in the frame of a user's chat.
func inChat(user, selector string) string {
	return fmt.Sprintf("document.getElementById(%q).contentDocument.querySelector(%q)", user, selector)
}

// write sends a text from a user's chat.
func (p *tab) write(from, text string) {
	p.t.Helper()
	p.until(inChat(from, "#text") + "?.checkVisibility()")
	p.eval(inChat(from, "#text") + `.focus() ?? ""`)
	p.do(chromedp.KeyEvent(text + "\r"))
}

// converse lets one user write, and waits until the other one has the text.
func (p *tab) converse(from, to, text string) {
	p.t.Helper()
	p.write(from, text)
	p.until(fmt.Sprintf("%s.innerText.includes(%q)", inChat(to, "#log"), text))
}

// TestBrowserDev does what the page of "imctl dev" suggests, by keyboard. Then it kills all nodes, and starts them again.
func TestBrowserDev(t *testing.T) {
	tier.Long(t, "starts a cluster and a browser")
	browser := startBrowser(t)
	url, _ := startDev(t, ports.Base(t))
	p := openTab(t, browser, "dev", url)
	p.sees("#next", "n1 owns ann, and n3 owns bob: write")
	p.until(inChat("bob", "#text") + "?.checkVisibility()")
	p.converse("ann", "bob", "Hello <b>bob</b>")
	p.matches(".caption", `^ann\S* to room:lobby: n1 (?:→ n2 )?→ n3; n\d stored it on the way\.$`)
	p.until(`document.querySelector(".arrows path")`)

	p.sees("#next", "Now kill n3")
	p.pressButton("Kill n3")
	owner := p.matches(".events", `n3 stopped\. 1 id moved to (n[12]) within [\d.]+ s\.`)[0]
	p.sees(card(owner), "bob")
	p.sees("#next", "start n3")
	p.until(`document.activeElement.ariaLabel === "Start n3"`)
	p.converse("ann", "bob", "Still there?")
	p.converse("bob", "ann", "Yes, at "+owner+" now.")
	p.matches(".caption", `^bob\S* to room:lobby: (?:`+owner+` → n\d.*|no hop between nodes); n\d stored`)
	p.until(`document.getAnimations().length === 0`)
	p.pictures("failover")
	p.do(chromedp.EmulateViewport(1200, 600))
	p.screenshot("-readme") // docs/failover.png
	p.pressButton("Start n3")

	p.sees("#next", "Drain n1")
	p.pressButton("Drain n1")
	p.matches(".events", `n1 began to drain\. \d ids? moved .*to n[23].*\.`)
	p.sees("#next", "end its drain")
	p.pressButton("End drain n1")

	paused := p.matches("#next", `Pause (n\d)`)[0]
	p.pressButton("Pause " + paused)
	p.matches(".events", paused+` was paused\. \d ids? moved .*within [\d.]+ s.*\.`)
	p.converse("ann", "bob", "And now?")
	p.pressButton("Resume " + paused)

	p.sees("#next", "Add a node")
	p.typeInto("#add", "\r")
	p.sees(card("n4"), "up · 0 ids")
	p.sees("#next", "imctl chat")

	p.do(chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
		_, err := cdp.Call(ctx, target, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-reduced-motion", Value: "reduce"}},
		})
		return err
	}), chromedp.EmulateViewport(360, 800))
	p.until(`[...document.querySelectorAll(".ids button, .arrows path")].every((e) => getComputedStyle(e).animationName === "none")`)
	p.until(`document.documentElement.scrollWidth === 360`)

	all := []string{"n1", "n2", "n3", "n4"}
	for _, name := range all {
		p.pressButton("Kill " + name)
		p.sees(card(name), "stopped")
	}
	p.reload()
	p.sees("#next", "Without a majority")
	for _, name := range all {
		p.pressButton("Start " + name)
	}
	p.converse("bob", "ann", "All are back.")
	p.until(inChat("ann", "#log") + `.innerText.includes("Hello <b>bob</b>")`)
}
