package chattest

import (
	"context"
	"fmt"
	"io"
	"net/http/httptest"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

func TestAnswers(t *testing.T) {
	t.Parallel()
	inEachStore(t, 2, func(cfg *node.Config) { cfg.MaxOpenStreams = 3 }, stories{
		"one author wins":        oneAuthorWins,
		"other bytes":            otherBytesAreRefused,
		"a successor":            successorBeginsAgain,
		"stop":                   stopKeepsTheText,
		"data":                   dataFollowsThePayload,
		"a page full of data":    pageFullOfData,
		"open streams of a user": openStreamsAreLimited,
	})
}

// claim opens the bot's answer to bob over HTTP.
func (w *world) claim(author, text string) admin.SendResult {
	w.t.Helper()
	r, err := w.Admin.Send(w.ctx(), admin.SendRequest{
		Tenant: w.tenant, From: "bot", Kind: "user", To: "bob", Payload: &text, TimeoutMS: 30_000,
		Open: true, Key: "answer", Author: author, Data: admin.JSON(fmt.Sprintf("%q", author)),
	})
	w.check(err)
	return r
}

func (w *world) stream(d *device, with string, opts ...client.SendOption) *client.Stream {
	w.t.Helper()
	s, err := d.Stream(w.t.Context(), address(with), opts...)
	w.check(err)
	return s
}

func oneAuthorWins(w *world) {
	bob, one, two := w.device("bob"), w.device("bot/1"), w.device("bot/2")
	opts := []client.SendOption{client.KeepOnce("answer"), client.Exclusive()}
	first, second := w.stream(one, "bob", opts...), w.stream(two, "bob", opts...)
	w.same("the claims", []string{first.Claim(), second.Claim()}, "[won held]")
	_, err := io.WriteString(second, "no")
	w.refused("the loser", err, wire.NotAuthor)
	w.same("a piece without an author", statusOf(w.append("bot", "bob", first.Seq(), 0, "no", false)), "not_author")
	w.refused("data without an author", two.SetData(w.ctx(), address("bob"), first.Seq(), "1"), wire.NotAuthor)
	w.write(first, "half")
	w.check(first.SetData(w.ctx(), `{"error":1}`))
	w.check(first.Fail())
	bob.shows(`half(incomplete){"error":1}`)
	w.same("after a failure", w.stream(two, "bob", opts...).Claim(), "ended")
}

func otherBytesAreRefused(w *world) {
	first, second := w.claim("", "Yes, "), w.claim("", "")
	w.same("the claims", []string{first.Stream, second.Stream}, "[won held]")
	seq := first.Seq
	w.check(w.append("bot", "bob", seq, 5, "you can", false))
	for offset, piece := range map[int]string{0: "You must not take both pills.", 3: ", we", 11: "Nnot"} {
		w.same(piece, statusOf(w.append("bot", "bob", seq, offset, piece, false)), "conflict")
		w.same(piece+" as the end", statusOf(w.append("bot", "bob", seq, offset, piece, true)), "conflict")
	}
	for range 2 {
		w.check(w.append("bot", "bob", seq, 2, "s, you can.", true))
	}
	w.same("after the end", statusOf(w.append("bot", "bob", seq, 12, "!", true)), "conflict")
	w.same("the text", *w.stored("bob", "bot")[0].Payload, "Yes, you can.")
}

func successorBeginsAgain(w *world) {
	tier.Long(w.t, "waits until an author counts as silent")
	live, away := w.device("bob/phone"), w.device("bob/laptop")
	old := (&device{w: w, name: "bob/old", old: true}).connect()
	seq := w.claim("a", "Yes, ").Seq
	add := func(p admin.Piece) error { return w.Admin.Append(w.ctx(), w.ref("bot", "bob"), seq, p) }
	w.check(add(admin.Piece{Author: "a", Offset: 5, Payload: []byte("you can")}))
	w.same("a repeat", w.claim("a", "Yes, ").Stream, "won")
	away.shows(`Yes, you can(open)"a"`)
	away.leave()
	w.check(wait.Within(4*wait.Patience, wait.True(func() bool { return strings.Contains(w.feed(), `stalled"a"`) })))

	w.same("the successor", w.claim("b", "").Stream, "won")
	w.same("the history", live.history("bot"), `(open)"b"`)
	w.same("the former author", statusOf(add(admin.Piece{Author: "a", Payload: []byte("Yes")})), "not_author")
	w.check(add(admin.Piece{Author: "b", Payload: []byte("You must not")}))
	for _, d := range []*device{live, away.connect(), w.device("bob/new")} {
		d.shows(`You must not(open)"b"`)
	}
	w.same("its end", statusOf(add(admin.Piece{Author: "a", Offset: 12, End: true})), "not_author")
	w.check(add(admin.Piece{Author: "b", Offset: 12, Payload: []byte("."), End: true, Data: "[]"}))
	for _, d := range []*device{live, away, old} {
		d.shows("You must not.[]")
	}
	w.same("the feed", w.feed(), "message:You must not.[] end:You must not.[]")
	w.same("usage", w.usage(), "115")
	w.same("a third", w.claim("c", "").Stream, "ended")
}

func stopKeepsTheText(w *world) {
	w.addMembers("room", "bot", "ann", "bob")
	bot, ann, bob := w.device("bot"), w.device("ann"), w.device("bob")
	old := (&device{w: w, name: "bob/old", old: true}).connect()
	s := w.stream(bot, "#room", client.StoppableBy("ann"))
	w.write(s, "so far")
	ann.shows("so far(open)")
	w.refused("another reader", bob.Stop(w.ctx(), address("#room"), s.Seq()), wire.Forbidden)
	w.refused("no reader", w.device("eve").Stop(w.ctx(), address("#room"), s.Seq()), wire.Gone)
	for range 2 {
		w.check(ann.Stop(w.ctx(), address("#room"), s.Seq()))
	}
	wait.Until(w.t, "the silent author learns of it", func() bool { return s.Context().Err() != nil })
	w.refused("the author", context.Cause(s.Context()), wire.Stopped)
	for _, d := range []*device{ann, old, w.device("bob/new")} {
		d.shows("so far(stopped)")
	}
	w.same("the feed", w.feed(), "message:so far end:so far(stopped)")

	seq := w.open("bot", "cyd", "one")
	w.same("a reader over HTTP", statusOf(w.Admin.Stop(w.ctx(), w.ref("cyd", "bot"), seq)), "forbidden")
	w.check(w.Admin.Stop(w.ctx(), w.ref("bot", "cyd"), seq))
	w.same("a later piece", statusOf(w.append("bot", "cyd", seq, 3, "two", true)), "stopped")
	w.same("stopped", w.stored("cyd", "bot")[0].Stopped, "true")
}

func dataFollowsThePayload(w *world) {
	ann, live, away := w.device("ann"), w.device("bob/phone"), w.device("bob/laptop")
	r, err := ann.SendTo(w.ctx(), address("bob"), []byte("hi"), client.WithData(`{"q":1}`))
	w.check(err)
	away.shows(`hi{"q":1}`)
	away.leave()
	w.same("usage", w.usage(), "109")
	w.refused("another user", live.SetData(w.ctx(), address("ann"), r.Seq, "2"), wire.Forbidden)
	w.refused("no JSON", ann.SetData(w.ctx(), address("bob"), r.Seq, "{"), wire.BadRequest)
	w.check(ann.SetData(w.ctx(), address("bob"), r.Seq, "[2]"))
	w.check(w.Admin.SetData(w.ctx(), w.ref("ann", "bob"), r.Seq, admin.DataRequest{Data: "[3]"}))
	w.check(ann.edit("bob", r.Seq, "ho"))
	for _, d := range []*device{live, away.connect(), w.device("bob/new")} {
		d.shows("ho[3](edited)")
	}
	w.same("the feed", w.feed(), "message:ho[3] data[3] edit:ho")
	w.same("the HTTP API", w.stored("bob", "ann")[0].Data, "[3]")

	forward, err := ann.SendTo(w.ctx(), address("cyd"), nil, client.Keep(), client.PassOn(client.Ref{To: "bob", Seq: r.Seq}))
	w.check(err)
	w.refused("beside refs", ann.SetData(w.ctx(), address("cyd"), forward.Seq, "1"), wire.BadRequest)

	w.check(ann.Recall(w.ctx(), address("bob"), r.Seq))
	w.same("the history", live.history("ann"), "(recalled)")
	w.same("the feed after a recall", w.feed(), "message message: recall")
	w.same("usage after a recall", w.usage(), "200")
}

// pageFullOfData has more data than one query brings.
func pageFullOfData(w *world) {
	ann, data := w.device("ann"), `"`+strings.Repeat("x", wire.MaxMessageData-2)+`"`
	var all errgroup.Group
	all.SetLimit(50)
	for i := range 300 {
		all.Go(func() error {
			_, err := ann.SendTo(w.t.Context(), address("bob"), nil, client.KeepOnce(fmt.Sprint(i)), client.WithData(data))
			return err
		})
	}
	w.check(all.Wait())
	var whole int
	for before := uint64(0); ; {
		page, err := ann.History(w.ctx(), address("bob"), client.Page{Before: before, Limit: 1000})
		if w.check(err); len(page) == 0 {
			break
		}
		whole, before = whole+strings.Count(show(page), data), page[0].Seq
	}
	w.same("messages with their data", whole, "300")
}

func openStreamsAreLimited(w *world) {
	bot := w.device("bot/1")
	first := w.stream(bot, "ann", client.KeepOnce("first"), client.Exclusive())
	w.stream(bot, "cyd")
	w.stream(w.device("bot/2"), "#room")
	_, err := bot.Stream(w.ctx(), address("bob"))
	w.refused("a fourth", err, wire.RateLimited)
	w.same("over HTTP", w.claim("a", "").Result, "rate_limited")
	w.same("a repeat", w.stream(bot, "ann", client.KeepOnce("first"), client.Exclusive()).Claim(), "held")
	w.open("other", "bob", "")
	w.check(first.Close())
	w.same("after an end", w.claim("a", "").Stream, "won")
}

func TestHookScreensData(t *testing.T) {
	server := httptest.NewServer(&moderator{})
	defer server.Close()
	w := &world{t: t, Cluster: testcluster.Start(t, 1, func(cfg *node.Config) {
		cfg.Webhook = node.Webhook{MessageURL: server.URL, Secret: "0123456789abcdef"}
	})}
	ann, bob := w.device("ann"), w.device("bob")
	r, err := ann.SendTo(w.ctx(), address("bob"), []byte("hi"), client.WithData(`["darn"]`))
	w.check(err)
	bob.shows(`hi["****"]`)
	w.check(ann.SetData(w.ctx(), address("bob"), r.Seq, `"darn it"`))
	bob.shows(`hi"**** it"`)
	w.refused("an answer that is no JSON", ann.SetData(w.ctx(), address("bob"), r.Seq, `"\u000darn"`), wire.Forbidden)
}
