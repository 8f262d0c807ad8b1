package webtest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
)

// TestBrowserConsoleID opens the pages of a durable id, and of a client whose message was refused.
func TestBrowserConsoleID(t *testing.T) {
	browser := startBrowser(t)
	c := testcluster.Start(t, 1)
	ctx, n := t.Context(), c.Nodes[0]
	attempts := make(chan string, 8)
	must(t, n.Declare(ctx, node.Kind{
		Pattern: "order-*", Sync: &node.Sync{MaxAttempts: 1},
		Open: func(ctx context.Context, h *node.Held) (node.Handler, error) {
			refuse := func(m node.Message) {
				attempts <- string(m.Payload)
				m.Refuse(errors.New("no such article: " + markup))
			}
			return node.Handler{Description: "an open order", Message: refuse}, h.Save(ctx, make([]byte, 2048))
		},
	}))
	for _, text := range []string{"first", "second"} {
		must(t, failure(c.Admin.Send(ctx, admin.SendRequest{From: "shop", To: "order-7", Payload: &text, Keep: true, TimeoutMS: 60_000})))
	}
	due := time.Now().Add(48 * time.Hour).Truncate(time.Second)
	must(t, failure(c.Admin.Send(ctx, admin.SendRequest{To: "order-7", Payload: new("remind"), Schedule: "reminder", Due: due, TimeoutMS: 60_000})))

	p := openTab(t, browser, "console", "http://"+n.Addrs().Admin+"/#client=order-7")
	fact := func(name string) string { return `#one-facts [data-key="` + name + `"] dd` }
	p.sees(fact("Saved state"), "2.0 KiB")
	p.sees(fact("Next due"), due.Format(time.DateTime))
	p.sees(fact("Set aside"), "2 stored messages")
	p.sees(fact("Description"), "an open order")
	p.sees(fact("Known by"), "confirmed by leader n1")
	p.gives(all(`#one-jobs-list [data-label="Last error"]`, "e.textContent"), "no such article: "+markup+"|no such article: "+markup)
	p.pictures("id")

	p.pressIn("#one-jobs-list tr:last-child", "Discard…")
	p.confirm("1 job is discarded.", "Discard message 2 from shop to order-7?")
	p.sees(fact("Set aside"), "1 stored message")
	p.gives(all(`#one-jobs-list [data-label="Payload"]`, "e.textContent"), "first")
	p.pressIn("#one-jobs-list", "Retry…")
	p.confirm("1 job is retried.", "Retry message 1 from shop")
	for _, want := range []string{"first", "second", "first"} {
		if got := <-attempts; got != want {
			t.Fatalf("the id got %q, want %q", got, want)
		}
	}

	must(t, n.Declare(ctx, node.Kind{Pattern: "mail-*", Open: func(context.Context, *node.Held) (node.Handler, error) {
		return node.Handler{Message: func(m node.Message) { m.Refuse(client.RetryAfter(time.Hour, errors.New("too many calls"))) }}, nil
	}}))
	must(t, failure(c.Admin.Send(ctx, admin.SendRequest{To: "mail-1", Payload: new("welcome"), Keep: true, TimeoutMS: 60_000})))
	p.eval(`location.hash = "client=mail-1"`)
	p.matches("#one-jobs-list", `(?s)retrying.*too many calls.*welcome`)
	p.pressIn("#one-jobs-list", "Discard…")
	p.confirm("1 job is discarded.", "Discard job ")

	ann := dial(t, client.Config{Addrs: []string{n.Addrs().ClientTCP}, Client: "ann", Groups: []string{"news"}})
	must(t, c.Admin.SetMuted(ctx, "", "news", "ann", true))
	if r, err := ann.SendTo(ctx, client.ToGroup("news"), []byte("hi")); err == nil {
		t.Fatalf("a muted user has sent a message: %+v", r)
	}
	p.eval(`location.hash = "client=ann"`)
	p.matches("#incident-list", `(?s)message refused.*n1.*ann.*forbidden: .*muted`)
	p.click("#kick")
	p.fill("ask-reason", "too loud")
	p.confirm("ann was kicked from n1.", "Kick ann in the default tenant?")
	p.matches("#incident-list", `(?s)session ended.*kicked: .*too loud`)
	p.pictures("refusals")
}
