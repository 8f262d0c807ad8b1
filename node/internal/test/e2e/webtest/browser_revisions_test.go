package webtest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"imroute/testdata/kit/wait"
)

// comeIn submits the page's form, and waits for a conversation.
func (p *tab) comeIn(title string) {
	p.t.Helper()
	p.sees("#first-node", "n1")
	p.do(chromedp.Click(chromedp.CSS("#enter button")))
	p.sees("#title", title)
}

// press sends keys to whatever has the focus.
func (p *tab) press(keys string) {
	p.t.Helper()
	p.do(chromedp.KeyEvent(keys))
}

// tabTo presses Tab until an element has the focus.
func (p *tab) tabTo(selector string) {
	p.t.Helper()
	for range 50 {
		if p.press(kb.Tab); p.eval("String(document.activeElement.matches(`"+selector+"`))") == "true" {
			return
		}
	}
	p.t.Fatalf("%s: the keyboard does not reach %s", p.name, selector)
}

// TestBrowserRevisions types, edits, reacts and recalls on the chat page, with the keyboard alone.
func TestBrowserRevisions(t *testing.T) {
	browser := startBrowser(t)
	n := startAlone(t).Nodes[0]
	open := func(name, with string) *tab {
		p := openTab(t, browser, name, "http://"+n.ClientWS+"/#name="+name+"&with="+with)
		p.comeIn(with)
		return p
	}
	ann, bob := open("ann", "bob"), open("bob", "ann")
	const focus = `document.activeElement.id || document.activeElement.textContent`
	const reactions = `[...document.querySelectorAll(".counts button")].map((b) => b.textContent + " " + b.ariaPressed)`

	// A signal may be lost, and is shown only for a while.
	wait.Until(t, "bob sees ann type", func() bool {
		ann.press("x" + kb.Backspace)
		return bob.text("#typing") == "ann is typing…"
	})
	ann.press("tea at five\r")
	bob.holds("tea at five")
	bob.sees("#typing", "")
	ann.holds("tea at five")

	// The up arrow edits the latest message. Escape changes nothing, and an empty text is refused.
	ann.press(kb.ArrowUp + "!" + kb.Escape)
	ann.gives(focus, "text")
	ann.press(kb.ArrowUp + strings.Repeat(kb.Backspace, len("tea at five")) + "\r")
	ann.sees(".editor .error", "A message needs a text")
	ann.press("tea at six ")

	// A reaction does not disturb the edit.
	bob.tabTo(".react")
	bob.press("\r\r")
	bob.gives(reactions, "👍 1 true")
	ann.gives(reactions, "👍 1 false")
	ann.screenshot("-editing")
	ann.press(markup + "\r")
	for _, p := range []*tab{ann, bob} {
		p.holds("tea at six " + markup)
		p.sees("#log .mark", "edited")
		p.sees("#conversations .latest", "tea at six "+markup)
	}
	ann.gives(focus, "text")
	bob.gives(`document.querySelectorAll("#log .edit, #log .recall").length`, "0")

	// Others join a reaction, and any key is shown as text.
	ann.tabTo(".counts button")
	ann.press("\r")
	ann.gives(focus, "👍 2")
	ann.eval(fmt.Sprintf(`import("/v1/imroute.js").then(async ({ Client }) => {
		const c = new Client({ client: "ann/script", sync: { fromNow: true } });
		await c.connect();
		await c.react("bob", "1", %q);
		await c.close();
		return "";
	})`, markup))
	bob.do(chromedp.Reload())
	bob.gives(reactions, markup+" 1 false,👍 2 true")
	bob.sees("#log .mark", "edited")
	bob.gives(`document.querySelectorAll("#chat img, .bubble *, .counts button *, .latest *").length`, "0")
	bob.eval(`document.querySelector(".counts :last-child").dispatchEvent(new Event("pointerenter")); ""`)
	bob.gives(`document.querySelector(".counts :last-child").title`, "ann, bob")
	bob.tabTo(".react")
	bob.press("\r")
	bob.pictures("reactions")
	bob.press(kb.Escape)
	bob.gives(focus, "react")

	// A second press removes a reaction. The focus stays near one that is gone.
	ann.press("\r")
	ann.gives(reactions, markup+" 1 true,👍 1 false")
	bob.tabTo(`.counts [aria-pressed="true"]`)
	bob.press("\r")
	bob.gives(reactions, markup+" 1 false")
	bob.gives(focus, "react")

	ann.eval(`window.confirm = () => true, ""`)
	ann.tabTo(".recall")
	ann.press("\r")
	for _, p := range []*tab{ann, bob} {
		p.holds("(recalled)")
		p.gives(reactions, "")
		p.sees("#log .mark", "")
		p.gives(focus, "text")
	}

	t.Run("the guide's bot without a model", func(t *testing.T) {
		needsNode(t)
		bot, echo, _ := guideCode(t)
		startProgram(t, map[string]string{"bot.mjs": bot, "model.mjs": echo}, "bot.mjs", n.ClientWS)
		cat := openTab(t, browser, "cat", "http://"+n.ClientWS+"/#name=cat&with=assistant")
		cat.comeIn("assistant")
		cat.press("hi\r")
		cat.holds("hi", "You said: hi")
	})
}
