package chattest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/webhook"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

func TestStream(t *testing.T) {
	inEachStore(t, 2, nil, stories{
		"reaches every device": streamReachesEveryDevice,
		"pieces in any order":  piecesInAnyOrder,
		"refusals":             streamRefusals,
	})
}

// open begins a streamed message over HTTP.
func (w *world) open(from, to, text string) uint64 {
	w.t.Helper()
	r, err := w.Admin.Send(w.ctx(), admin.SendRequest{Tenant: w.tenant, From: from, Kind: "user", To: to, Payload: &text, Open: true})
	w.check(err)
	w.same("the result", r.Result, "stored")
	return r.Seq
}

func (w *world) append(from, to string, seq uint64, offset int, text string, end bool) error {
	return w.Admin.Append(w.ctx(), w.ref(from, to), seq, admin.Piece{Offset: uint32(offset), Payload: []byte(text), End: end})
}

func (w *world) write(s *client.Stream, text string) {
	w.t.Helper()
	_, err := io.WriteString(s, text)
	w.check(err)
}

func streamReachesEveryDevice(w *world) {
	w.addMembers("room", "bot", "bob")
	bot, live, reloads, away := w.device("bot"), w.device("bob/phone"), w.device("bob/tab"), w.device("bob/laptop")
	old := (&device{w: w, name: "bob/old", old: true}).connect()
	s, err := bot.Stream(w.ctx(), address("#room"))
	w.check(err)
	w.write(s, "Gr\xc3")
	for _, d := range []*device{live, reloads, away} {
		d.shows("Gr\xc3(open)")
	}
	reloads.leave()
	away.leave()
	w.write(s, "\xbcße, ")
	for _, d := range []*device{live, reloads.connect(), w.device("bob/second")} {
		d.shows("Grüße, (open)")
	}
	w.same("the history of an older client", old.history("#room"), "Grüße, (open)")
	w.write(s, "Bob")
	w.check(s.Close())
	for _, d := range []*device{live, reloads, away.connect(), w.device("bob/third")} {
		d.shows("Grüße, Bob")
	}
	list, err := live.Conversations(w.ctx(), client.ListPage{})
	w.check(err)
	w.same("unread", list.Conversations[0].Unread, "1")
	w.same("usage", w.usage(), "112")

	w.check(bot.edit("#room", s.Seq(), "Hello"))
	live.shows("Hello(edited)")
	w.same("the feed", w.feed(), "message:Hello end:Hello edit:Hello")
}

func piecesInAnyOrder(w *world) {
	bob, seq := w.device("bob"), w.open("bot", "bob", "00")
	var all errgroup.Group
	want := "00"
	for i := 1; i <= 20; i++ {
		piece := fmt.Sprintf("%02d", i)
		want += piece
		for range 2 {
			all.Go(func() error { return w.append("bot", "bob", seq, 2*i, piece, i == 20) })
		}
	}
	w.check(all.Wait())
	bob.shows(want)
}

func streamRefusals(w *world) {
	bot := w.device("bot")
	plain, seq := bot.say("bob", "plain"), w.open("bot", "bob", "abc")
	w.same("a message that is not open", statusOf(w.append("bot", "bob", plain, 5, "x", false)), "conflict")
	w.same("another user's", statusOf(w.append("bob", "bot", seq, 3, "x", false)), "forbidden")
	w.same("too long", statusOf(w.append("bot", "bob", seq, wire.MaxPayload, "x", false)), "too_large")
	w.same("an early end", statusOf(w.append("bot", "bob", seq, 1, "", true)), "conflict")
	w.refused("an edit", bot.edit("bob", seq, "x"), wire.Refused)
	w.check(w.append("bot", "bob", seq, 1, "bcde", false)) // an overlap
	if m := w.stored("bob", "bot")[1]; *m.Payload != "abcde" || !m.Open {
		w.t.Errorf("the HTTP API has %+v", m)
	}
	w.check(w.append("bot", "bob", seq, 5, "", true))
	w.same("after the end", statusOf(w.append("bot", "bob", seq, 5, "f", false)), "conflict")

	s, err := bot.Stream(w.ctx(), address("bob"))
	w.check(err)
	w.write(s, "secret")
	wait.Until(w.t, "the piece is stored", func() bool { return strings.HasSuffix(bot.history("bob"), "secret(open)") })
	w.check(bot.Recall(w.ctx(), address("bob"), s.Seq()))
	w.refused("after a recall", s.Close(), wire.Gone)
	w.same("usage", w.usage(), "310")
}

// TestStreamOutlivesANode stops the node of the author in the middle of a message.
func TestStreamOutlivesANode(t *testing.T) {
	w := &world{Cluster: testcluster.Start(t, 3), t: t}
	wait.Until(t, "three voters", func() bool {
		nodes, err := w.Admin.Nodes(w.ctx())
		return err == nil && !slices.ContainsFunc(nodes, func(n admin.Node) bool { return !n.Voter })
	})
	w.next = -1 // the author at the founder, which leads
	bot, bob := w.device("bot"), w.device("bob")
	s, err := bot.Stream(w.ctx(), address("bob"))
	w.check(err)
	w.write(s, "one ")
	bob.shows("one (open)")
	want := "one "
	w.AwaitRedundancy(t)
	var stopping sync.WaitGroup
	stopping.Go(func() { testcluster.Stop(t, w.Nodes[0]) })
	for i := range 500 {
		want += fmt.Sprint(i, " ")
		w.write(s, fmt.Sprint(i, " "))
	}
	stopping.Wait()
	w.write(s, "end")
	w.check(s.Close())
	bob.shows(want + "end")
}

// pushes collects the events of kind kept.
type pushes struct {
	mu    sync.Mutex
	texts []string
}

func (p *pushes) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var body struct{ Events []webhook.Event }
	_ = json.NewDecoder(r.Body).Decode(&body) // the test misses its events otherwise
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range body.Events {
		p.texts = append(p.texts, fmt.Sprintf("%s (%d unread)", e.Text, e.Unread))
	}
}

// await returns all texts once there are n.
func (p *pushes) await(t *testing.T, n int) (texts []string) {
	t.Helper()
	wait.Until(t, "pushes", func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		texts = slices.Clone(p.texts)
		return len(texts) >= n
	})
	return texts
}

func TestOnePushForEachMessage(t *testing.T) {
	var got pushes
	server := httptest.NewServer(&got)
	defer server.Close()
	w := &world{t: t, Cluster: testcluster.Start(t, 1, func(cfg *node.Config) {
		cfg.Webhook = node.Webhook{URL: server.URL, Secret: "0123456789abcdef", Events: []string{"kept"}}
	})}
	ann := w.device("ann")
	first := ann.say("bob", "helo")
	got.await(t, 1)
	w.check(ann.edit("bob", first, "hello"))
	w.check(ann.react("bob", first, "+1"))
	seq := w.open("bot", "bob", "an")
	w.check(w.append("bot", "bob", seq, 2, "sw", false))
	ann.say("bob", "meanwhile")
	got.await(t, 2)
	w.check(w.append("bot", "bob", seq, 4, "er", true))
	w.same("pushes", got.await(t, 3), "[helo (1 unread) meanwhile (3 unread) answer (3 unread)]")
}

func TestSilentAuthor(t *testing.T) {
	tier.Long(t, "waits for half a minute")
	t.Parallel()
	w := &world{t: t, Cluster: testcluster.Start(t, 1)}
	bot, bob := w.device("bot"), w.device("bob")
	patient, err := bot.Stream(t.Context(), address("bob"))
	w.check(err)
	ctx, giveUp := context.WithCancel(t.Context())
	silent, err := bot.Stream(ctx, address("bob"))
	w.check(err)
	w.write(silent, "half")
	bob.shows("(open) | half(open)")
	giveUp()
	w.check(wait.Within(4*wait.Patience, wait.True(func() bool { return w.stored("bob", "bot")[1].Incomplete })))
	w.write(patient, "whole")
	w.check(patient.Close())
	bob.shows("whole | half(incomplete)")
}
