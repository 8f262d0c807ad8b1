package webtest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/tier"
)

// goTo opens a conversation through the page's form.
func (p *tab) goTo(name, title string) {
	p.t.Helper()
	p.typeInto("#whom", name+"\r")
	p.sees("#title", title)
}

// choose clicks a conversation in the list.
func (p *tab) choose(key string) {
	p.t.Helper()
	p.do(chromedp.Click(chromedp.CSS(fmt.Sprintf("#conversations [data-key=%q]", key))))
}

// TestBrowserConversations uses the chat page as people use a messenger. They write to somebody who
// is away, who then finds everything, in a page that was loaded again.
func TestBrowserConversations(t *testing.T) {
	tier.Long(t, "starts a cluster and a browser")
	browser := startBrowser(t)
	c := faults.Start(t, faults.Options{Timings: faults.DefaultTimings()})
	open := func(i int, name string) *tab {
		p := openTab(t, browser, name, fmt.Sprintf("http://%s/#name=%s&room=tea&node=n%d", c.Nodes[i].ClientWS, name, i+1))
		p.enter()
		return p
	}

	// bob is a member of the room for good, and logs out.
	bob := open(1, "bob")
	bob.sees("#conversations", "tea")
	bob.do(chromedp.Click(chromedp.CSS("#leave")))
	bob.sees("#enter", "Come in")
	const deviceIsValid = `(() => {
		const n = document.querySelector("#name");
		n.value = "x/y";
		const ok = n.checkValidity();
		n.value = "bob";
		return String(ok);
	})()`
	if got := bob.eval(deviceIsValid); got != "false" {
		t.Errorf("the name x/y, which is a device of x: valid is %s", got)
	}

	ann := open(0, "ann")
	ann.say("who has the kettle?")
	ann.sees("#log", "✓ stored")
	ann.goTo("bob", "bob")
	ann.eval(`(async () => {
		const { Client } = await import("/v1/imroute.js");
		const c = new Client({ client: "ann/script" });
		await c.connect();
		for (let i = 1; i <= 40; i++) await c.send("bob", "line " + i + ".", { keep: true });
		await c.close();
		return "";
	})()`)
	ann.sees("#log", "line 40.")
	ann.say("wrong window")
	ann.sees("#conversations", "wrong window")

	// He comes back, and sees how much he has missed.
	bob.do(chromedp.Click(chromedp.CSS("#enter button")))
	bob.sees("#log", "who has the kettle?")
	bob.sees(`[data-key="client ann"] .latest`, "wrong window")
	bob.sees(`[data-key="client ann"] .unread`, "41")
	ann.eval(`window.confirm = () => true, ""`)
	ann.eval(`[...document.querySelectorAll("#log .recall")].at(-2).click(); ""`)
	bob.sees(`[data-key="client ann"] .unread`, "40")
	bob.choose("client ann")
	bob.sees("#log", "wrong window")
	bob.sees(`[data-key="client ann"] .unread`, "")
	ann.sees("#log", "✓✓ seen")
	bob.screenshot("-stored")
	if log := bob.text("#log"); strings.Contains(log, "line 1.") {
		t.Errorf("the first page has everything: %s", log)
	}
	bob.eval(`document.querySelector("#log").scrollTop = 0; ""`)
	bob.sees("#log", "line 1.")

	// A recalled message is gone everywhere.
	ann.eval(`[...document.querySelectorAll("#log .recall")].at(-1).click(); ""`)
	for _, p := range []*tab{ann, bob} {
		p.sees("#log .recalled", "(recalled)")
		p.sees("#conversations .open .latest", "(recalled)")
	}

	// After a reload, the page logs in by itself, and opens the same conversation.
	bob.say("the kettle is here")
	ann.sees("#log", "the kettle is here")
	bob.do(chromedp.Reload())
	bob.sees("#title", "ann")
	bob.sees(`[data-key="client ann"] .latest`, "the kettle is here")
	bob.sees("#log", "the kettle is here")
	if log := bob.text("#log"); strings.Contains(log, "wrong window") {
		t.Errorf("the recalled message came back: %s", log)
	}

	// He leaves the room for good.
	bob.choose("group room:tea")
	bob.sees("#log", "who has the kettle?")
	bob.eval(`window.confirm = () => true, ""`)
	bob.do(chromedp.Click(chromedp.CSS("#quit")))
	bob.sees("#title", "")
	ann.choose("group room:tea")
	ann.say("is anybody there?")
	ann.goTo("bob", "bob")
	ann.say("you have left")
	bob.sees("#conversations", "you have left")
	bob.sees(`[data-key="group room:tea"]`, "")
}

// TestBrowserStored uses the module itself: two devices of dan at two nodes read what ann writes.
// Then the node of one device is killed.
func TestBrowserStored(t *testing.T) { storedStory(t, inChromium(t)) }

func storedStory(t *testing.T, open opener) {
	c := faults.Start(t, faults.Options{Timings: faults.DefaultTimings()})
	p := open(t, "http://"+c.Nodes[0].ClientWS+"/")
	p.eval(fmt.Sprintf(`(async () => {
		const m = await import("/v1/imroute.js");
		const nodes = [%q, %q, %q];
		const at = async (i, client, sync) => { // at node i, with the others to go to
			const changes = [];
			const c = new m.Client({ client, addrs: [nodes[i], ...nodes.filter((_, k) => k !== i)], sync: { ...sync, onChange: (x) => void changes.push(x) } });
			const got = [];
			c.on("message", (x) => void got.push(x));
			await c.connect({ signal: AbortSignal.timeout(60000) });
			return Object.assign(c, { got, changes, texts: () => got.map((x) => x.text).join(" ") });
		};
		const until = async (what, f) => {
			for (const end = Date.now() + 60000; ; await new Promise((r) => setTimeout(r, 20))) {
				const v = await f();
				if (v) return v;
				if (Date.now() > end) throw new Error("never: " + what);
			}
		};
		window.t = { at, until, say: (to, text, more) => t.ann.send(to, text, { keep: true, timeout: 20000, ...more }) };
		t.ann = await at(0, "ann");
		return "";
	})()`, c.Nodes[0].ClientWS, c.Nodes[1].ClientWS, c.Nodes[2].ClientWS))

	steps := []struct{ name, js, want string }{
		{
			"a message passes on one that its reader could not read", `
			await t.ann.joinForGood("team");
			const plan = await t.say("team", "plan", { kind: "group" });
			await t.say("dan", "look", { refs: [{ kind: "group", to: "team", seq: plan.seq }] });
			t.phone = await t.at(1, "dan/phone");
			t.laptop = await t.at(2, "dan/laptop");
			const look = await t.until("both devices have it", () => t.laptop.got[0] && t.phone.got[0]);
			const passed = await t.phone.history("ann", { passedOn: look.seq });
			const team = await t.phone.history(look.refs[0]).catch((err) => err.reason);
			return [look.text, look.from, look.to, Math.abs(Date.now() - look.time) < 60000, passed[0].text, team].join("|");`,
			"look|ann|dan|true|plan|forbidden",
		},
		{
			"all devices and the other user hear what was read", `
			const { seq } = t.phone.got[0];
			await t.phone.markRead("ann", seq);
			const read = (c) => t.until("the mark", () => c.changes.find((x) => x.kind === "read" && x.seq === seq));
			const [a, b] = [await read(t.ann), await read(t.laptop)];
			return [a.with.to, a.from, b.with.to, b.from].join("|");`,
			"dan|dan/phone|ann|dan/phone",
		},
		{
			"a device continues where it was", `
			const since = t.laptop.got[0].at;
			await t.laptop.close();
			for (const text of ["one", "two", "three"]) await t.say("dan", text);
			t.laptop = await t.at(2, "dan/laptop", { since, limit: 2 });
			await t.until("the last one", () => t.laptop.got.at(-1)?.text === "three");
			const head = t.laptop.changes[0];
			const earlier = await t.laptop.history("ann", { before: head.first });
			return [t.laptop.texts(), head.kind, head.with.to, head.unread, earlier.map((x) => x.text).join(" ")].join("|");`,
			"two three|conversation|ann|3|look one",
		},
		{
			"a restarted program repeats a message under its key", `
			const first = await t.say("eve", "paid", { key: "order-1" });
			await t.ann.close();
			t.ann = await t.at(0, "ann");
			const other = await t.say("eve", "paid", { key: "order-2" });
			const again = await t.say("eve", "paid", { key: "order-1" });
			return [first.seq, other.seq, again.seq].join("|");`,
			"1|2|1",
		},
	}
	for _, s := range steps {
		if got := p.eval("(async () => {" + s.js + "})()"); got != s.want {
			t.Fatalf("%s: got %q, want %q", s.name, got, s.want)
		}
	}

	c.Nodes[1].Kill(t)
	got := p.eval(`(async () => {
		await t.say("dan", "four");
		await t.until("the phone is elsewhere", () => t.phone.state.kind === "connected" && t.phone.state.node !== "n2");
		await t.say("dan", "five");
		await t.until("five", () => t.phone.got.at(-1).text === "five");
		await Promise.all([t.ann, t.phone, t.laptop].map((c) => c.close()));
		return t.phone.texts();
	})()`)
	if want := "look one two three four five"; got != want {
		t.Errorf("after the kill: got %q, want %q", got, want)
	}
}
