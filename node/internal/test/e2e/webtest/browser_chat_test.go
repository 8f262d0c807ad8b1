package webtest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// chatPage is ann's tab in the room lobby, with a back end that writes to her.
type chatPage struct {
	*tab
	api *admin.Client
}

const lobby = "room:lobby"

// TestBrowserChatPage begins on a node that has no store yet. Each part leaves the room open.
func TestBrowserChatPage(t *testing.T) {
	browser := startBrowser(t)
	n := startAlone(t).Nodes[0]
	p := chatPage{openTab(t, browser, "ann", "http://"+n.ClientWS+"/#name=ann"), n.Admin()}
	p.eval(`window.WebSocket = class extends WebSocket {
		constructor(url, protocol) {
			super(window.offline ? url + "/nowhere" : url, protocol);
			window.socket = this;
		}
	}, ""`)
	p.sees("#first-node", "n1")
	p.submit("room", "#")
	p.sees("#why", "a room needs a name")
	p.fill("room", "lobby")
	p.enter()
	p.sees("#log", "No messages yet")
	p.keepsLiveMessagesApart()
	p.keepsTextAsTyped()
	p.refusesBlankNames()
	p.asksBeforeLeaving()
	p.retriesRefusedMessages()
	p.survivesAnOutage()
	p.showsLinksAndDirections()
	p.hasTwoScreensOnAPhone()
	p.keepsDraftsOverAReload()

	must(t, p.api.RemoveMember(t.Context(), lobby, wire.ClientID{ID: "ann"}))
	p.sees("#alert", "You are no longer in lobby")
}

func (p chatPage) send(r admin.SendRequest, text string) {
	p.t.Helper()
	r.Payload, r.TimeoutMS = &text, 60_000
	must(p.t, failure(p.api.Send(p.t.Context(), r)))
}

// all is an expression for a value of each element e that matches a selector.
func all(selector, value string) string {
	return fmt.Sprintf(`[...document.querySelectorAll(%q)].map((e) => %s).join("|")`, selector, value)
}

// enterRoom waits until live messages to the room arrive. The page lists members only after its own join.
func (p chatPage) enterRoom(name string) {
	p.t.Helper()
	p.goTo("#"+name, name)
	p.eval(fmt.Sprintf(`import("/v1/imroute.js").then(async ({ Client }) => {
		const environment = { WebSocket: Object.getPrototypeOf(WebSocket) };
		await new Client({ client: "cat", autoDevice: true, groups: [%q], environment }).connect();
		return "";
	})`, "room:"+name))
	p.sees("#people", "cat")
}

func (p chatPage) keepsLiveMessagesApart() {
	p.enterRoom("tea")
	p.enterRoom("lobby")
	p.send(admin.SendRequest{From: "bob", Kind: "user", To: "ann"}, "Only for you")
	p.sees(`[data-key="client bob"] .unread`, "1")
	p.send(admin.SendRequest{From: "bob", Kind: "user", To: "ann"}, `{"room":"lobby","type":"say","text":"This too"}`)
	p.sees(`[data-key="client bob"] .unread`, "2")
	p.send(admin.SendRequest{From: "cat", Kind: "group", To: "room:tea"}, "The kettle is on")
	p.sees(`[data-key="group room:tea"] .unread`, "1")
	p.send(admin.SendRequest{From: "cat", Kind: "group", To: lobby}, `{"room":"lobby","type":"say","text":"Good morning"}`)
	p.gives(all(".bubble", "e.textContent"), "Good morning")

	p.click(`#people [data-key="cat"] button`)
	p.gives(all("#text", "e.placeholder"), "Write to cat")
	p.click(`[data-key="client bob"]`)
	p.gives(all(".bubble", "e.textContent"), "Only for you|This too")
	p.sees(".mark", "not stored")
	p.sees(`[data-key="client bob"] .unread`, "")
	p.fill("text", "A private draft")
	p.goTo("#lobby", "lobby")
	p.gives(all(".bubble", "e.textContent"), "Good morning")
	p.gives(all("#text", "e.value"), "")
}

func (p chatPage) keepsTextAsTyped() {
	p.goTo("#notes", "notes")
	texts := []string{
		strings.Repeat("0123456789", 500), `{"room":"notes","type":"say","text":"else"}`, `{"room":"notes","type":"typing"}`, "Milk\n  Eggs\n\nBread",
		"    if ok {\n        run()\n    }\n",
	}
	for _, text := range texts {
		p.do(chromedp.Focus(chromedp.CSS("#text")), chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
			_, err := cdp.Call(ctx, target, input.InsertText, input.InsertTextParams{Text: text}) // like a paste
			return err
		}), chromedp.KeyEvent("\r"))
	}
	p.holds(texts...)
	p.gives(all("#text", "e.value"), "")

	p.eval(`window.confirm = (question) => ((window.asked = question), false), ""`)
	p.click(`[data-seq="4"] .recall`)
	p.gives("asked", "Recall “Milk\n  Eggs\n\nBread” for everybody?")
	p.holds(texts...)

	p.click(`[data-seq="5"] .edit`)
	p.typeInto(".editor textarea", "done\r")
	texts[4] += "done"
	p.holds(texts...)
}

func (p chatPage) refusesBlankNames() {
	for name, refusal := range map[string]string{"#": "a room needs a name", `"# "`: "a room needs a name", `""`: "type a name"} {
		p.click("#alert button")
		p.typeInto("#whom", name+"\r")
		p.sees("#alert", refusal)
		p.gives(all("#title", "e.textContent"), "notes")
	}
	p.goTo(`"bob "`, `"bob "`)
	p.goTo("#notes", "notes")
}

func (p chatPage) keepsDraftsOverAReload() {
	p.do(chromedp.EmulateViewport(1200, 780)) // a phone hides the list of conversations
	p.typeInto("#text", "First line")
	p.do(chromedp.KeyEvent("\r", chromedp.KeyModifiers(chromedp.ModifierShift)))
	p.typeInto("#text", "Second line")
	p.pictures("draft")
	p.do(chromedp.Reload())
	p.gives(all("#text", "e.value"), "First line\nSecond line")
	p.goTo(" “bob” ", "bob")
	p.gives(all("#text", "e.value"), "A private draft")
	p.goTo("#lobby", "lobby")
	p.typeInto("#text", "\r")
	p.sees("#log", "First line\nSecond line")
	p.do(chromedp.Reload())
	p.sees("#log", "Second line")
	p.gives(all("#text", "e.value"), "")
}

func (p chatPage) asksBeforeLeaving() {
	p.eval(`window.confirm = (question) => ((window.asked = question), false), ""`)
	p.click("#quit")
	p.gives("asked", "Leave notes? You will no longer see its history.")
	p.sees("#title", "notes")
	p.eval(`window.confirm = () => true, ""`)
	p.click("#quit")
	p.sees(`[data-key="group room:notes"]`, "")
	p.goTo("#lobby", "lobby")
}

func (p chatPage) retriesRefusedMessages() {
	must(p.t, p.api.SetMuted(p.t.Context(), "", lobby, "ann", true))
	p.say("Never mind")
	p.say("May I speak?")
	p.gives(all(".outgoing .fate", "e.textContent"), "not sent|not sent")
	p.sees(".outgoing .failure", "forbidden")
	p.pictures("refused-message")
	p.goTo("bob", "bob")
	p.sees(".outgoing", "")
	p.gives(all("#text", "e.value"), "A private draft")
	p.goTo("#lobby", "lobby")
	must(p.t, p.api.SetMuted(p.t.Context(), "", lobby, "ann", false))
	p.click(".discard")
	p.gives(all(".outgoing .bubble", "e.textContent"), "May I speak?")
	p.click(".retry")
	p.holds("May I speak?")
	p.sees(".outgoing", "")
}

func (p chatPage) survivesAnOutage() {
	p.eval(`window.offline = true, socket.close(), ""`)
	p.sees("#log", "The connection to n1 was lost")
	p.say("In a tunnel")
	p.sees(".outgoing .fate", "waiting: offline")
	p.until(`Object.values(localStorage).join().includes("In a tunnel")`)
	p.send(admin.SendRequest{From: "cat", Kind: "group", To: lobby}, "Still there?")
	p.eval(`window.offline = false, ""`)
	p.holds("May I speak?", "In a tunnel")
	// A busy machine may take longer than the node keeps the message. The page must then report the gap.
	p.gives(`/Still there\?|You may have missed/.test(document.querySelector("#log").innerText)`, "true")
}

func (p chatPage) showsLinksAndDirections() {
	const hebrew, links = "שלום, מה נשמע?", "The plan (https://example.com/Plan_(2027)), or http://example.com/?a=1&b=2."
	for _, text := range []string{hebrew, links} {
		p.send(admin.SendRequest{From: "cat", Kind: "group", To: lobby, Keep: true}, text)
	}
	p.holds("May I speak?", "In a tunnel", hebrew, links)
	p.gives(all(".bubble:dir(rtl)", "e.textContent"), hebrew)
	p.gives(all(".bubble a[target=_blank][rel~=noopener]", "e.href"), "https://example.com/Plan_(2027)|http://example.com/?a=1&b=2")
	p.pictures("chat")

	// One element gets all texts in turn, as with edits.
	p.eval(`import("/demo/dom.js").then((dom) => (Object.assign(window, dom, { sample: document.createElement("p") }), ""))`)
	for _, c := range []struct{ text, links string }{
		{"HTTPS://example.com/a, http://[::1]:7902/!", "https://example.com/a http://[::1]:7902/"},
		{`<a href="https://example.com/"onclick="x">`, "https://example.com/"},
		{"javascript:alert(1) data:text/html,x ftp://example.com http:// " + markup, ""},
		{"https://example.com/\u202egpj.exe", "https://example.com/"},
		{"见https://example.com/a。好", "https://example.com/a"},
		{"هل رأيت https://example.com/b؟", "https://example.com/b"},
		{"[the plan](https://example.com/c) **https://example.com/d**", "https://example.com/c https://example.com/d"},
	} {
		got := p.eval(fmt.Sprintf(`writeWithLinks(sample, %q), sample.textContent + "|" + [...sample.children].join(" ")`, c.text))
		if want := c.text + "|" + c.links; got != want {
			p.t.Errorf("got %q, want %q", got, want)
		}
	}
}

func (p chatPage) hasTwoScreensOnAPhone() {
	screens := all("aside, .talk", "e.checkVisibility()")
	const tooSmall = `[...document.querySelectorAll("button, input, select, textarea")]
		.filter((e) => e.checkVisibility() && (Math.min(e.offsetWidth, e.offsetHeight) < 44 || !e.checkVisibility({ opacityProperty: true })))
		.map((e) => e.outerHTML)`
	p.gives(screens, "true|true")
	p.click(`[data-seq="4"] .react`)
	p.fitsPhone("-phone-chat", "#back", "#quit", "#text", "#say button", ".choices :last-child")
	p.gives(screens, "false|true")
	p.gives(tooSmall, "")
	p.sees("#back .unread", "1")

	// A message to the room stays unread while only the list is in view.
	p.do(chromedp.Click(chromedp.CSS("#back")))
	p.gives(screens, "true|false")
	p.sees(`[data-key="group room:lobby"] .unread`, "")
	p.send(admin.SendRequest{From: "cat", Kind: "group", To: lobby, Keep: true}, "مرحبا بالجميع!")
	p.sees(`[data-key="group room:lobby"] .latest:dir(rtl)`, "مرحبا")
	p.sees(`[data-key="group room:lobby"] .unread`, "1")
	p.fitsPhone("-phone-list", "#whom", "#node", "#leave")
	p.gives(tooSmall, "")

	p.choose("group " + lobby)
	p.sees("#log", "مرحبا")
	p.do(chromedp.Reload())
	p.sees("#log", "مرحبا")
	p.gives(screens, "false|true")
	p.click("#back")
	p.gives(screens, "true|false")
	p.goTo("#lobby", "lobby")
}
