package webtest_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"imroute/node/client"
	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// TestBrowserConsoleLookUp traces a client in the console and looks it up, at last without a quorum.
func TestBrowserConsoleLookUp(t *testing.T) {
	tier.Long(t, "starts a cluster and a browser")
	browser := startBrowser(t)
	c := faults.Start(t, faults.Options{Timings: faults.DefaultTimings()})
	writer := startStore(t, c)
	others := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *faults.Node) bool { return n == writer })
	dial(t, client.Config{Addrs: []string{writer.ClientTCP}, Client: "bob/phone"})
	ann := dial(t, client.Config{Addrs: []string{others[0].ClientTCP}, Client: "ann"})
	p := openTab(t, browser, "console", "http://"+others[1].AdminAddr+"/")

	// The sender's node records nothing in the trace of a device.
	p.sees(card(writer.Name), "bob/phone")
	p.traceWhile("bob/phone", "ann to bob", func() error { return failure(ann.Send(t.Context(), "bob", []byte("hi"), client.Keep())) })
	p.sees(".caption", fmt.Sprintf("ann to bob: %s → %s; %[2]s stored it on the way.", others[0].Name, writer.Name))

	// The session that a member had at a drained node stays in the group for a while, but no message goes to it.
	cat := dial(t, client.Config{Addrs: []string{others[1].ClientTCP}, Client: "cat"})
	must(t, cat.JoinForGood(t.Context(), "lobby"))
	must(t, ann.JoinForGood(t.Context(), "lobby"))
	p.sees(card(others[1].Name), "1 id")
	must(t, failure(writer.Admin().Drain(t.Context(), others[1].Name, false)))
	owner := p.matches(".events", `began to drain\. 1 id moved to (n\d)`)[0]
	p.traceWhile("lobby", "ann to lobby", func() error {
		return failure(ann.SendTo(t.Context(), client.ToGroup("lobby"), []byte("hi"), client.Keep()))
	})
	if got := p.matches(".caption", "(.*) stored it")[0]; strings.Contains(got, others[1].Name) {
		t.Fatalf("cat has moved from %s to %s, and the caption is %q", others[1].Name, owner, got)
	}
	p.matches(".caption", "(?:→ "+owner+"|no hop between nodes)[,;]")

	enter := func(text string) {
		p.open("clients")
		p.fill("client", "")
		p.typeInto("#client", text+"\r")
	}
	enter("bo")
	p.gives(all("#online-list a", "e.textContent"), "bob/phone")
	p.gives("location.hash", "#clients=&search=bo")
	p.click("#exact")
	p.answerTenant("bo", "")
	p.sees("#one-state", "Offline")
	for text, want := range map[string]string{"ann ": "Online", "bob": "Online with the devices below", "nobody": "Offline"} {
		enter(text)
		p.gives(all("#one:not([hidden]) #one-state", "e.textContent"), want)
	}

	writer.Kill(t)
	others[0].Kill(t)
	p.click(`nav a[href^="#cluster"]`)
	p.sees(".caption", "This is the last known state")
	enter("an")
	p.sees("#online-title", "Last known")
	p.gives(all("#online-list a", "e.textContent"), "ann")
	p.click("#online-list a")
	p.sees("#one-state", "Last known state, before the quorum was lost: Online")
	p.sees("#one-facts", others[0].Name)
	p.click("#ban")
	p.matches("#said", "Nothing is banned: .*(?:majority|quorum)")
}

// traceWhile traces an id or a group in the drawing, and sends messages until the caption has a text.
func (p *tab) traceWhile(name, caption string, send func() error) {
	p.t.Helper()
	p.eval(`document.querySelector(".search").value = ""`)
	p.typeInto(".search", name+"\r")
	wait.For(p.t, "the trace of "+name, func() error {
		p.eval(`document.querySelector("#tenant-dialog[open] form")?.requestSubmit() ?? ""`) // a group is in the default tenant
		if strings.Contains(p.text(".caption"), caption) {
			return nil
		}
		return errors.Join(errors.New("nothing is drawn"), send())
	})
}
