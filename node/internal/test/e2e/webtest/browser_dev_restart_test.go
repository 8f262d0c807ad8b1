package webtest_test

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"imroute/testdata/kit/ports"
)

// TestBrowserDevRecovers restarts "imctl dev" with a drained node, and then loses and regains the majority.
func TestBrowserDevRecovers(t *testing.T) {
	browser := startBrowser(t)
	base, data := ports.Base(t)+1, t.TempDir() // the page needs its usual port, which ports.Base would occupy
	url, stop := startDev(t, base, "--data", data)
	p := devPage{openTab(t, browser, "dev", url)}
	p.sees("#next", "n1 owns ann, and n3 owns bob")
	p.pressButton("Drain n3")
	p.sees(card("n3"), "draining · 0 ids")
	stop()
	p.sees("#trouble", "does not answer")
	startDev(t, base, "--data", data)
	p.gives(`document.querySelector("#trouble")?.hidden`, "true")
	p.gives(all(".events li", "e.textContent")+`.includes("began to drain")`, "false") // the page has been loaded again
	p.sees(card("n3"), "draining")
	p.sees("#next", "n3 takes no clients")
	p.converse("ann", "bob", "After the restart")

	p.pressButton("Kill n3")
	p.sees(".events", "n3 stopped.")
	p.recoversTheMajority()
	p.pressButton("Start n3")
	p.sees(".events", "n3 is back, and still draining.")
	p.pictures("recovered")
}

// recoversTheMajority kills bob's node, which leaves only one node running, and starts it again.
func (p devPage) recoversTheMajority() {
	former := p.ownerOf("bob")
	other := map[string]string{"n1": "n2", "n2": "n1"}[former]
	p.pressButton("Kill " + former)
	p.sees("#next", "Without a majority")
	p.typeInto("#add", "\r")
	p.sees("#said", "most nodes must be running")
	p.pressButton("Drain " + other)
	p.sees("#said", "no majority")
	p.pressButton("Start " + former)
	p.until(`!document.querySelector("#said").checkVisibility() || document.querySelector("#said").textContent.includes("majority again")`)
	// The refused drain may have taken effect by now.
	p.until(fmt.Sprintf(`document.querySelector('[aria-label="End drain %s"]')?.click() ?? document.querySelectorAll('[data-state="up"]').length === 2`, other))
	p.converse("bob", "ann", "After the outage")
	p.until(`[...document.querySelectorAll(".events li")].some((e) => e.textContent.includes("to " + ` +
		`document.querySelector('.ids [title^="bob/"]')?.closest("li").dataset.key))`)
	for _, user := range []string{"ann", "bob"} {
		p.gives(inChat(user, "#alert span")+".textContent", "")
	}
}

// arrowsInCards draws the arrows between all cards, and is an expression for the pairs whose arrow enters a card.
const arrowsInCards = `import("/console/path.js").then(({ drawArrows, newArrows }) => {
	const layer = document.querySelector(".canvas").appendChild(newArrows());
	const cards = [...document.querySelectorAll(".cards > li")];
	const pairs = cards.flatMap((from) => cards.filter((to) => to !== from).map((to) => [from, to]));
	drawArrows(layer, pairs, cards);
	const origin = layer.getBoundingClientRect();
	const boxes = cards.map((card) => card.getBoundingClientRect());
	const inCard = ({ x, y }) => boxes.some((r) => x + origin.x > r.left && x + origin.x < r.right && y + origin.y > r.top + 1 && y + origin.y < r.bottom);
	const enters = (arrow) => !(arrow.getTotalLength() > 20) ||
		Array.from({ length: 200 }, (_, i) => arrow.getPointAtLength((arrow.getTotalLength() * i) / 200)).some(inCard);
	const bad = pairs.filter((_, i) => enters(layer.children[i])).map((pair) => pair.map((card) => card.dataset.key).join(" to "));
	layer.remove();
	return bad.join(", ");
})`

func TestBrowserDevFiveNodes(t *testing.T) {
	browser := startBrowser(t)
	url, _ := startDev(t, ports.Base(t), "--nodes", "5")
	p := devPage{openTab(t, browser, "dev", url)}
	p.sees("#next", "n1 owns ann, and n5 owns bob")
	p.until(inChat("bob", "#text") + "?.checkVisibility()")
	p.converse("ann", "bob", "Across two rows")
	p.matches(".caption", "→ n5;")
	p.until(`document.getAnimations().length === 0`)
	p.until(`new Set([...document.querySelectorAll(".cards > li")].map((e) => e.offsetTop)).size > 1`)
	p.screenshot("-five")
	for _, width := range []int64{1600, 1200, 1080, 660, 360} {
		p.do(chromedp.EmulateViewport(width, 780))
		if bad := p.eval(arrowsInCards); bad != "" {
			t.Errorf("on a screen of %d pixels, these arrows enter a card: %s", width, bad)
		}
	}
}
