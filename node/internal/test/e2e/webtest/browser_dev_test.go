package webtest_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/tier"
)

// devPage is the page of "imctl dev".
type devPage struct{ *tab }

// TestBrowserDevUnguided uses the page of "imctl dev" in ways that it does not suggest.
func TestBrowserDevUnguided(t *testing.T) {
	tier.Long(t, "starts a cluster and a browser")
	browser := startBrowser(t)
	base := ports.Base(t) + 1 // the page needs its usual port, which ports.Base would occupy
	url, stop := startDev(t, base)
	p := devPage{openTab(t, browser, "dev", url)}
	p.sees("#next", "n1 owns ann, and n3 owns bob")
	p.until(inChat("bob", "#text") + "?.checkVisibility()")
	p.converse("ann", "bob", "Hello")

	p.fitsAPhone()
	p.drawsDirectMessages()
	p.drawsNoArrowToADrainedNode()
	p.explainsAnOutage()
	p.survivesAPause()

	stop()
	p.sees("#trouble", "does not answer")
	startDev(t, base)
	p.sees("#next", "n1 owns ann, and n3 owns bob: write")
	p.until(inChat("bob", "#text") + "?.checkVisibility()")
	p.converse("ann", "bob", "A new cluster")
	p.gives(inChat("bob", "#alert span")+".textContent", "")
	p.sees(".events", "")
}

// buttonsOutside is an expression for the buttons that leave their card, or whose label does not fit.
const buttonsOutside = `[...document.querySelectorAll(".buttons button")].filter((e) => {
	const [box, card] = [e.getBoundingClientRect(), e.closest("li").getBoundingClientRect()];
	return e.checkVisibility() && (box.left < card.left || box.right > card.right || box.bottom > card.bottom || e.scrollWidth > e.clientWidth);
}).map((e) => e.ariaLabel)`

func (p devPage) fitsAPhone() {
	defer p.do(chromedp.EmulateViewport(1200, 780))
	for _, height := range []int64{640, 340} { // without and with a keyboard
		p.do(chromedp.EmulateViewport(360, height))
		for _, user := range []string{"ann", "bob"} {
			p.eval(inChat(user, "#say") + `.scrollIntoView({ block: "end" }), ""`)
			p.until(fmt.Sprintf(`((nodes, frame, field) => nodes.top >= 0 && nodes.bottom <= frame.top + field.top && frame.top + field.bottom <= innerHeight)(
				...[document.querySelector(".canvas"), document.getElementById(%q), %s].map((e) => e.getBoundingClientRect()))`, user, inChat(user, "#text")))
		}
		p.gives(buttonsOutside, "")
		p.gives("document.documentElement.scrollWidth", "360")
		p.screenshot(fmt.Sprintf("-writing-360x%d", height))
	}
}

func (p devPage) drawsDirectMessages() {
	p.eval(inChat("ann", `#people [data-key="bob"] button`) + `.click() ?? ""`)
	p.write("ann", "Between us")
	p.matches(".caption", `^ann\S* to bob: n1 (?:→ n2 )?→ n3; n\d stored it`)
	p.eval(inChat("ann", `[data-key="group room:lobby"]`) + `.click() ?? ""`)
}

// ownerOf waits until the drawing shows a user at a node that is up.
func (p devPage) ownerOf(user string) string {
	p.t.Helper()
	node := fmt.Sprintf(`document.querySelector('[data-state="up"] .ids [title^="%s/"]')?.closest("li").dataset.key`, user)
	p.until("window.owner = " + node)
	return p.eval("owner")
}

// The session that bob had at n3 stays in the room for a while, so that he can fetch what he has missed.
func (p devPage) drawsNoArrowToADrainedNode() {
	p.pressButton("Drain n3")
	p.sees(card("n3"), "draining · 0 ids")
	owner := p.ownerOf("bob")
	p.converse("ann", "bob", "Where are you?")
	drawn := p.matches(".caption", `^ann\S* to room:lobby: (.*); (n\d) stored it`)
	want := strings.Join(slices.Compact([]string{"n1", drawn[1], owner}), " → ")
	if want == "n1" {
		want = "no hop between nodes"
	}
	p.sees(".caption", ": "+want+";")
}

func (p devPage) explainsAnOutage() {
	p.pressButton("Drain n2")
	p.sees(card("n2"), "draining")
	p.pressButton("Kill n1")
	p.sees("#next", "No chat can connect, because each node that runs is draining: end the drain of n2.")
	p.gives(all(".suggested", "e.ariaLabel"), "End drain n2")
	p.pressButton("End drain n2")
	p.sees(card("n2"), "up")

	p.pressButton("Pause n3")
	p.sees("#next", "Without a majority")
	p.pressButton("Drain n2")
	p.sees("#said", "no majority")
	p.pressButton("Resume n3")
	p.pressButton("Start n1")
	p.sees(card("n1"), "up")
	// The refused drain may have taken effect by now.
	p.until(`document.querySelector('[aria-label^="End drain"]')?.click() ?? document.querySelectorAll('[data-state="up"]').length === 3`)
}

func (p devPage) survivesAPause() {
	p.typeInto("#add", "\r")
	p.sees(card("n4"), "up")
	p.converse("ann", "bob", "All is well")
	places := all(".buttons button", "[e.offsetLeft, e.offsetTop, e.offsetWidth]")
	before, node := p.eval(places), p.ownerOf("ann")
	pause := fmt.Sprintf(`[aria-label="Pause %s"]`, node)
	p.eval(fmt.Sprintf(`window.pressed = document.querySelector(%q), ""`, pause))
	p.pressButton("Pause " + node)
	p.gives("pressed.ariaLabel", "Resume "+node)
	p.gives(places, before)
	p.gives(buttonsOutside, "")

	p.write("ann", "Sent after the reload")
	p.until(inChat("ann", "#log") + `.innerText.includes("Sent after the reload")`)
	p.reload()
	p.pressButton("Resume " + node)
	p.until(inChat("ann", "#text") + "?.checkVisibility() && !" + inChat("ann", ".outgoing"))
	p.gives(inChat("bob", "#log")+`?.innerText.match(/Sent after the reload/g)?.length`, "1")
}

// TestBrowserDevPausedNode pauses the node of both chats while ann writes. The cluster may report both users as
// gone before they have logged in again. TestBrowserPaths has the orders in which the nodes may report her attempts.
func TestBrowserDevPausedNode(t *testing.T) {
	tier.Long(t, "starts a cluster and a browser")
	browser := startBrowser(t)
	url, _ := startDev(t, ports.Base(t))
	p := devPage{openTab(t, browser, "dev", url)}
	p.sees("#next", "n1 owns ann, and n3 owns bob")
	p.until(inChat("bob", "#text") + "?.checkVisibility()")
	p.converse("ann", "bob", "Hello")
	p.eval(fmt.Sprintf(`((select) => {
		select.selectedIndex = [...select.options].findIndex((o) => o.text === "n1");
		return String(select.dispatchEvent(new Event("change")));
	})(%s)`, inChat("bob", "#node")))
	p.until(inChat("ann", "#log") + `.innerText.includes("bob moved from n3 to n1")`)

	p.pressButton("Pause n1")
	p.sees(card("n1"), "paused")
	p.converse("ann", "bob", "Are you there?")
	p.until(inChat("ann", "#log") + `.innerText.includes("bob moved from n1 to ")`)
	p.pressButton("Resume n1")
	p.sees(card("n1"), "up")
	p.matches(".caption", `^ann\S* to room:lobby: [^;]*; n\d stored it on the way\.$`)
	p.gives(inChat("ann", "#log")+`.innerText.match(/bob (left|came in \(n[12])/)`, "null")
}
