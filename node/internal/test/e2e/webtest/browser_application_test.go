package webtest_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/test/faults"
)

// markup harms a page that does not treat it as text.
const markup = `<img src=x onerror=alert(1)><b>&"'`

func must(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

func failure[T any](_ T, err error) error { return err }

// fill sets the fields of a form by their ids.
func (p *tab) fill(idsAndValues ...string) {
	p.t.Helper()
	for i := 0; i < len(idsAndValues); i += 2 {
		p.eval(fmt.Sprintf(`document.getElementById(%q).value = %q`, idsAndValues[i], idsAndValues[i+1]))
	}
}

// TestBrowserConsoleApplication looks at an application: its groups, conversations, bans, keys,
// webhook and store, and the charts of what it did before the page was opened.
func TestBrowserConsoleApplication(t *testing.T) {
	browser := startBrowser(t)
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(hook.Close)
	secret := filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(secret, []byte(strings.Repeat("s", 20)), 0o600))
	c := faults.Start(t, faults.Options{
		Timings: faults.DefaultTimings(), Args: []string{"--webhook", hook.URL + "/events?key=hidden", "--webhook-secret-file", secret},
	})
	ctx, api, group := t.Context(), c.Nodes[2].Admin(), "team/"+markup
	ann, bob := wire.ClientID{ID: "ann"}, wire.ClientID{ID: "bob"}
	connect(t, c.Nodes[1], "ann/phone")
	must(t,
		api.AddMember(ctx, group, ann), api.AddMember(ctx, group, bob), api.Block(ctx, ann, markup),
		failure(api.Ban(ctx, wire.ClientID{ID: markup}, time.Hour, markup)),
		failure(api.CreateAPIKey(ctx, admin.APIKeyRequest{Name: markup, Scopes: []string{"send", "history"}})),
		failure(api.Send(ctx, admin.SendRequest{From: "bob", To: "ann", Payload: new(markup), Keep: true, TimeoutMS: 60_000})),
		failure(api.Send(ctx, admin.SendRequest{From: "ann", To: "bob", PayloadB64: new("/wA="), Keep: true, TimeoutMS: 60_000})),
		failure(api.Send(ctx, admin.SendRequest{
			From: "bob", To: "ann", Payload: new(""), Keep: true, Refs: []admin.MessageRef{{Kind: wire.ToUser, With: "ann", Seq: 99}},
		})),
	)
	member := openTab(t, browser, "member", "http://"+c.Nodes[1].ClientWS+"/")
	member.eval(fmt.Sprintf(`import("/v1/imroute.js").then(async ({ Client }) => {
		const c = new Client({ client: "bob/web" });
		await c.connect();
		await c.join(%q);
		return "";
	})`, group))
	p := openTab(t, browser, "console", "http://"+c.Nodes[0].AdminAddr+"/#groups")

	p.sees("#group-list", group)
	must(t, api.AddMember(ctx, "~nobody-online", bob))
	p.sees("#group-list", "~nobody-online")
	must(t, api.DeleteGroup(ctx, "", "~nobody-online"))
	p.pictures("groups")
	p.click("#group-list a")
	p.sees("#lasting-list", "bob")
	p.sees("#present-list", "bob/web")
	p.pictures("group")

	p.click("#lasting-list a")
	p.sees("#one-name", "ann")
	p.sees("#talk-list", group)
	p.sees("#block-list", markup)
	p.pictures("user")
	p.click("#talk-list a")
	p.sees("#message-list", markup)
	p.sees("#message-list", "2 B of binary data")
	p.pictures("conversation")

	p.eval(`location.hash = "#group=.."`)
	p.sees("body", `cannot ask for the name ".."`)

	p.click(`nav a[href="#bans"]`)
	p.sees("#ban-list", markup)
	p.pictures("bans")
	p.click("#ban-list button")
	p.confirm("may log in again", "Lift the ban of "+markup)
	p.sees("#bans-note", "none")

	p.click(`nav a[href="#keys"]`)
	p.sees("#key-list", "send, history")
	p.pictures("keys")
	p.click("#key-list button")
	p.sees("#ask", "Revoke "+markup)
	p.click("#ask-yes")
	p.sees("#keys-note", "none")

	p.click(`nav a[href="#backend"]`)
	p.sees("#store-list", "writer")
	p.sees("#webhook-list", "answers")
	if got := p.text("#webhook-list"); !strings.Contains(got, hook.URL+"/events") || strings.Contains(got, "hidden") {
		t.Errorf("webhooks: %s", got)
	}
	p.pictures("backend")

	// Node n3 sent three messages, of which one failed. Its figures outlive it.
	counted := func(at *faults.Node) func(context.Context) error {
		return func(ctx context.Context) error {
			r, err := at.Admin().Recent(ctx)
			var messages, failures, took uint32
			for _, s := range r.Steps {
				messages, failures, took = messages+s.Messages, failures+s.Failures, took+s.P50US
			}
			if err == nil && (messages != 3 || failures != 1 || took == 0) {
				err = fmt.Errorf("%+v", r)
			}
			return err
		}
	}
	c.Await(t, "the figures of n3", patience, counted(c.Nodes[0]))
	p.click(`nav a[href="#cluster"]`)
	p.sees(`[data-key="Clients"] .value`, "2")
	p.sees(`[data-key="Delivery time"] .value`, " ms")
	p.sees(`[data-key="Delivery time"] .legend`, "median")
	p.sees(`[data-key="Failures"] .top`, "0.1/s")
	c.Nodes[2].Kill(t)
	c.Nodes[2].Start(t)
	c.Await(t, "n3 to get its figures back", patience, counted(c.Nodes[2]))

	p.click(`nav a[href="#send"]`)
	for _, send := range [][2]string{{"nobody", "offline: nobody is connected"}, {"a/b/c", "want USER or USER/DEVICE"}, {"ann", "delivered"}} {
		p.fill("send-to", send[0], "send-text", markup)
		p.click("#send-go")
		p.sees("#send-result", send[1])
	}
	p.pictures("send")
}
