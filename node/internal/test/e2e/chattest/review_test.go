package chattest

import (
	"bytes"
	"context"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

// withWordFilter gives a node a hook that knows nothing of streams.
func withWordFilter(cfg *node.Config) {
	cfg.Hooks.BeforeMessage = func(_ context.Context, m *node.PendingMessage) error {
		if bytes.Contains(m.Payload, []byte("http")) {
			return node.Refusal("no links, please")
		}
		m.Payload = bytes.ReplaceAll(m.Payload, []byte("darn"), []byte("*"))
		return nil
	}
}

// split streams a text to bob in two pieces, and leaves it open.
func (w *world) split(bob *device, first, second string) *client.Stream {
	w.t.Helper()
	s, err := w.device("ann").Stream(w.ctx(), address("bob"))
	w.check(err)
	w.write(s, first)
	bob.shows(first + "(open)")
	w.write(s, second)
	return s
}

func TestHookReviewsWholeStream(t *testing.T) {
	t.Parallel()
	inEachStore(t, 2, withWordFilter, stories{
		"allowed": func(w *world) {
			bob := w.device("bob")
			w.check(w.split(bob, "hel", "lo").Close())
			bob.shows("hello")
		},
		"refused": func(w *world) {
			bob := w.device("bob")
			if w.split(bob, "ht", "tp").Close() == nil {
				w.t.Error("the end was accepted")
			}
			w.same("the history", bob.history("ann"), "(recalled)")
		},
		"replaced": func(w *world) {
			bob := w.device("bob")
			w.check(w.split(bob, "da", "rn it").Close())
			bob.shows("* it(edited)")
		},
		"stopped": func(w *world) {
			bob := w.device("bob")
			s := w.split(bob, "hel", "lo")
			bob.shows("hello(open)")
			w.check(w.Admin.Stop(w.ctx(), w.ref("ann", "bob"), s.Seq()))
			bob.shows("hello(stopped)")
			seq := w.open("bot", "cat", "ht")
			w.check(w.append("bot", "cat", seq, 2, "tp", false))
			w.check(w.Admin.Stop(w.ctx(), w.ref("bot", "cat"), seq)) // a back end's text passes no hook
		},
		"stopped and refused": func(w *world) {
			bob := w.device("bob")
			s := w.split(bob, "ht", "tp")
			wait.Until(w.t, "the second piece", func() bool { return bob.history("ann") != "ht(open)" })
			if w.device("ann/2").Stop(w.ctx(), address("bob"), s.Seq()) == nil {
				w.t.Error("the stop was accepted")
			}
			bob.shows("(recalled)")
		},
		"never ended": func(w *world) {
			w.check(w.append("bot", "cat", w.open("bot", "cat", "ht"), 2, "tp", false))
			bob := w.device("bob")
			w.split(bob, "ht", "tp")
			bob.shows("(recalled)")
			w.same("a back end's text", *w.stored("cat", "bot")[0].Payload, "http")
		},
	})
}

func TestHookGetsOnlyPieces(t *testing.T) {
	t.Parallel()
	w := &world{t: t, Cluster: testcluster.Start(t, 1, func(cfg *node.Config) {
		withWordFilter(cfg)
		cfg.Hooks.Streams = "pieces"
	})}
	bob := w.device("bob")
	w.check(w.split(bob, "ht", "tp").Close())
	s, err := w.device("ann/2").Stream(w.ctx(), address("bob"))
	w.check(err)
	w.write(s, "ht")
	bob.shows("http | ht(open)")
	w.write(s, "tp")
	bob.shows("http | http(open)")
	w.check(w.device("ann/3").Stop(w.ctx(), address("bob"), s.Seq()))
	bob.shows("http | http(stopped)")

	s, err = w.device("ann/4").Stream(w.ctx(), address("bob"))
	w.check(err)
	w.write(s, "http")
	w.refused("a piece", s.Close(), wire.Forbidden)
}

func TestEditsAndStreamsCanBeTurnedOff(t *testing.T) {
	w := &world{t: t, Cluster: testcluster.Start(t, 1, func(cfg *node.Config) { cfg.NoClientEdits, cfg.NoClientStreams = true, true })}
	ann, bob := w.device("ann"), w.device("bob")
	seq := ann.say("bob", "hello")
	w.refused("an edit", ann.edit("bob", seq, "bye"), wire.Forbidden)
	_, err := ann.Stream(w.ctx(), address("bob"))
	w.refused("a stream", err, wire.Forbidden)
	w.check(bob.react("ann", seq, "+1"))
	w.check(w.append("ann", "bob", w.open("ann", "bob", "back "), 5, "end", true))
	bob.shows("hello[+1 1 own] | back end")
}
