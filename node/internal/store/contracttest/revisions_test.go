package contracttest

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/store"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

// inBothStores runs a test against a new store of each kind, at format 3.
func inBothStores(t *testing.T, test func(*testing.T, testStore)) {
	run := func(t *testing.T, s testStore) {
		appendOps(t, s, store.Op{Kind: store.Upgrade})
		test(t, s)
	}
	t.Run("embedded", func(t *testing.T) {
		g := openGroup(t, t.TempDir())
		defer g.Close()
		run(t, g)
	})
	t.Run("postgres", func(t *testing.T) {
		run(t, openPostgres(t, pgrig.Start(t).URL("imroute")))
	})
}

func inRoom(kind store.Kind, from string, seq store.Seq, id uint64, payload string) store.Op {
	return store.Op{Kind: kind, Tenant: "t", From: from, To: to("#room"), Seq: seq, ID: id, Payload: []byte(payload)}
}

func sayInRoom(from string, id uint64, text string, streamed bool) store.Op {
	o := inRoom(store.Send, from, 0, id, text)
	o.Sender, o.Streamed = 1, streamed
	return o
}

// modelled is a message as the model has it.
type modelled struct {
	author, text              string
	open, edited, gone, ended bool
	pieces, piecesBytes       int
	sent                      int                // bytes of the text that its row has
	reacted                   map[[2]string]bool // by key and user; false: removed again
}

// room is a model of one group, which makes random ops.
type room struct {
	*rand.Rand
	messages  []*modelled // by Seq - 1
	forgotten int
}

var roomUsers = []string{"ann", "bob", "cem"}

// op returns an op that is allowed, and applies it to the model.
func (r *room) op(mayRecall bool) store.Op {
	word, user := fmt.Sprint(r.IntN(1000), " "), roomUsers[r.IntN(len(roomUsers))]
	seq := len(r.messages) - r.IntN(4)
	if seq <= r.forgotten || r.messages[seq-1].gone || r.IntN(8) == 0 {
		m := &modelled{author: user, text: word, sent: len(word), open: r.IntN(2) == 0, reacted: map[[2]string]bool{}}
		r.messages = append(r.messages, m)
		return sayInRoom(user, uint64(len(r.messages)), word, m.open)
	}
	m, at := r.messages[seq-1], store.Seq(seq)
	switch n := r.IntN(20); {
	case n == 0 && mayRecall:
		*m = modelled{gone: true, author: m.author}
		return inRoom(store.Recall, m.author, at, 0, "")
	case n < 6:
		who := [2]string{fmt.Sprint(r.IntN(2)), user}
		kind := store.React
		if m.reacted[who] {
			kind = store.Unreact
		}
		m.reacted[who] = !m.reacted[who]
		return inRoom(kind, user, at, 0, who[0])
	case !m.open:
		m.edited = m.edited || word != m.text || !m.ended
		m.text, m.sent = word, len(word)
		return inRoom(store.Edit, m.author, at, 0, word)
	}
	offset := len(m.text) - r.IntN(2) // an overlap
	m.text += word
	o := inRoom(store.Append, m.author, at, uint64(offset), m.text[offset:])
	m.pieces, m.piecesBytes = m.pieces+1, m.piecesBytes+len(word)
	if r.IntN(5) == 0 {
		o.Kind, m.open, m.ended, m.pieces, m.piecesBytes, m.sent = store.End, false, true, 0, 0, len(m.text)
	}
	return o
}

// view returns what a user should see, and the bytes that the tenant should be charged.
func (r *room) view(user string) (shown []string, usage int64) {
	for _, m := range r.messages[r.forgotten:] {
		counts := map[string]uint32{}
		for who, set := range m.reacted {
			if set {
				counts[who[0]]++
			}
		}
		seen := client.Message{Payload: []byte(m.text), Open: m.open, Recalled: m.gone}
		for _, key := range slices.Sorted(maps.Keys(counts)) {
			seen.Reactions = append(seen.Reactions, wire.Reaction{Key: key, Count: counts[key], Own: m.reacted[[2]string{key, user}]})
		}
		if m.edited {
			seen.Edited = time.Now()
		}
		shown = append(shown, showMessage(&seen))
		usage += int64(store.MessageBytes*(1+m.pieces+len(m.reacted)) + m.sent + m.piecesBytes)
	}
	return shown, usage
}

func showMessage(m *client.Message) string {
	marks := map[string]bool{"open": m.Open, "incomplete": m.Incomplete, "edited": !m.Edited.IsZero(), "recalled": m.Recalled}
	maps.DeleteFunc(marks, func(_ string, set bool) bool { return !set })
	return fmt.Sprintf("%q%v%v", m.Payload, slices.Sorted(maps.Keys(marks)), m.Reactions)
}

// screen is what a device has made of the frames that it got.
type screen struct {
	user     string
	at       store.At
	messages map[uint64]*client.Message
}

func (s *screen) take(changes []store.Change) {
	for i := range changes {
		switch f := store.FrameOf(&changes[i], s.user); {
		case f == nil:
		case f.Type == wire.TypeDeliver:
			m := &client.Message{
				Seq: f.Seq, Payload: bytes.Clone(f.Payload), Recalled: f.Code == wire.Gone,
				Revised: f.Revised, Reactions: f.Reactions, Open: f.Open != 0, Incomplete: f.Incomplete != 0,
			}
			if s.messages[f.Seq] = m; f.Edited != 0 {
				m.Edited = time.UnixMilli(int64(f.Edited))
			}
		case f.Type == wire.TypeRecall && f.First != 0:
			maps.DeleteFunc(s.messages, func(seq uint64, _ *client.Message) bool { return seq <= f.Seq })
		case s.messages[f.Seq] == nil:
		case f.Type == wire.TypeRecall:
			s.messages[f.Seq] = &client.Message{Seq: f.Seq, Recalled: true}
		case f.Type.Revises():
			r := client.Revision{
				Kind: client.RevisionKind(f.Type.String()), Seq: f.Seq, At: f.At, Time: time.UnixMilli(int64(f.Time)), Payload: f.Payload,
				Offset: int(f.Offset), Incomplete: f.Incomplete != 0, Key: f.Key, Count: int(f.Count), Own: f.From == s.user,
			}
			if f.End != 0 {
				r.Kind = client.Ended
			}
			s.messages[f.Seq].Apply(&r)
		}
	}
}

func (s *screen) sync(t *testing.T, db testStore) {
	t.Helper()
	for more := true; more; {
		q := store.Question{Tenant: "t", User: s.user, Device: true, Since: s.at, Limit: store.MaxPage}
		r, err := db.Ask(t.Context(), q, db.Last())
		if err != nil {
			t.Fatal(err)
		}
		s.take(r.Changes)
		s.at, more = r.At, r.More
	}
}

func (s *screen) follow(t *testing.T, db testStore) {
	t.Helper()
	for s.at < db.Last() {
		some, err := db.Feed(t.Context(), s.at)
		if err != nil {
			t.Fatal(err)
		}
		s.take(some)
		s.at = some[len(some)-1].At
	}
}

func (s *screen) shown() (all []string) {
	for _, seq := range slices.Sorted(maps.Keys(s.messages)) {
		all = append(all, showMessage(s.messages[seq]))
	}
	return all
}

func newScreen(user string) *screen {
	return &screen{user: user, messages: map[uint64]*client.Message{}}
}

func roomPage(t *testing.T, s testStore, user string) []string {
	t.Helper()
	page := newScreen(user)
	page.take(askStore(t, s, store.Question{Tenant: "t", User: user, With: to("#room"), Limit: store.MaxPage}).Changes)
	return page.shown()
}

func usageOf(t *testing.T, s testStore) (bytes int64) {
	t.Helper()
	for _, u := range askStore(t, s, store.Question{Usage: true}).Usage {
		bytes += u.Bytes
	}
	return bytes
}

// TestRevisionsFollowAModel compares a model with the history, the usage, a device that follows every
// change, and one that is often away. Revisions of one message share batches, whose last op is repeated.
func TestRevisionsFollowAModel(t *testing.T) {
	inBothStores(t, func(t *testing.T, s testStore) {
		model := &room{Rand: rand.New(rand.NewPCG(seed.Of(t), 40))}
		for _, user := range roomUsers {
			appendOps(t, s, inRoom(store.Join, user, 0, 0, ""))
		}
		live, away := newScreen("ann"), newScreen("bob")
		for round := range 120 {
			var ops []store.Op
			forgets := round%20 == 19
			if forgets {
				model.forgotten = max(model.forgotten, len(model.messages)-2)
				ops = append(ops, inRoom(store.Forget, "ann", store.Seq(model.forgotten), 0, ""))
			}
			for range 1 + model.IntN(12) {
				ops = append(ops, model.op(!forgets))
			}
			for i, a := range appendOps(t, s, slices.Clone(ops)...) {
				if a.Code != wire.OK && a.Code != wire.Stored {
					t.Fatalf("round %d: %+v is answered %+v", round, ops[i], a)
				}
			}
			if a := appendOps(t, s, ops[len(ops)-1])[0]; a.Code != wire.Stored && (a.Code != wire.OK || a.At != 0) {
				t.Fatalf("round %d: the repeat of %+v is answered %+v", round, ops[len(ops)-1], a)
			}
			check := func(what, user string, got []string) {
				if want, _ := model.view(user); !slices.Equal(got, want) {
					t.Fatalf("round %d: %s has\n%s\nwant\n%s", round, what, got, want)
				}
			}
			check("the history", "cem", roomPage(t, s, "cem"))
			live.follow(t, s)
			check("the connected device", live.user, live.shown())
			if model.IntN(6) == 0 {
				away.sync(t, s)
				check("the device that was away", away.user, away.shown())
			}
			if _, want := model.view(""); usageOf(t, s) != want {
				t.Fatalf("round %d: the usage is %d, want %d", round, usageOf(t, s), want)
			}
		}
	})
}

// TestSilence: only an author who has said nothing for the whole time loses a message.
func TestSilence(t *testing.T) {
	inBothStores(t, func(t *testing.T, s testStore) {
		appendOps(t, s, inRoom(store.Join, "ann", 0, 0, ""))
		appendOps(t, s, sayInRoom("ann", 1, "silent", true), sayInRoom("ann", 2, "slow", true), sayInRoom("ann", 3, "recalled", true))
		var silence store.Silence
		look := func(now time.Duration) []store.Op {
			ask := func(q store.Query) (store.Reply, error) {
				return s.Ask(t.Context(), store.QuestionOf(q), s.Last())
			}
			ops, err := silence.Look(ask, now)
			if err != nil {
				t.Fatal(err)
			}
			return ops
		}
		if ops := append(look(0), look(store.StreamSilence-1)...); len(ops) > 0 {
			t.Fatalf("too early: %+v", ops)
		}
		ops := look(store.StreamSilence)
		began := time.Now().UnixMilli() // signs of life differ by their time
		wait.Until(t, "the next millisecond", func() bool { return time.Now().UnixMilli() > began })
		appendOps(t, s, inRoom(store.Append, "ann", 2, 4, ""), inRoom(store.Recall, "ann", 3, 0, ""))
		appendOps(t, s, ops...)
		if got := fmt.Sprint(roomPage(t, s, "ann")); got != `["silent"[incomplete][] "slow"[open][] ""[recalled][]]` {
			t.Errorf("the room has %s", got)
		}
		if a := appendOps(t, s, inRoom(store.End, "ann", 1, 6, ""))[0]; a.Code != wire.Refused {
			t.Errorf("a late end: %+v", a)
		}
		if ops := append(look(2*store.StreamSilence), look(3*store.StreamSilence)...); len(ops) != 1 || ops[0].Seq != 2 {
			t.Errorf("in the end: %+v", ops)
		}
	})
}

// TestManyPieces: a piece leaves the message's row alone, and nothing of it outlives the end. The deletion of
// an open message with more pieces than PostgreSQL deletes at once leaves nothing either.
func TestManyPieces(t *testing.T) {
	inBothStores(t, func(t *testing.T, s testStore) {
		const pieces = 3000
		appendOps(t, s, inRoom(store.Join, "ann", 0, 0, ""), sayInRoom("ann", 1, "", true), sayInRoom("ann", 2, "", true))
		var ops []store.Op
		for i := range uint64(pieces) {
			ops = append(ops, inRoom(store.Append, "ann", 1, i, "x"), inRoom(store.Append, "ann", 2, i, "y"))
		}
		for some := range slices.Chunk(ops, 500) {
			appendOps(t, s, some...)
		}
		payloads := 0
		for _, c := range everything(t, s) {
			payloads += len(c.Payload)
		}
		if payloads != 2*pieces {
			t.Errorf("the changes have %d bytes of payloads", payloads)
		}
		appendOps(t, s, inRoom(store.End, "ann", 2, pieces, ""))
		appendOps(t, s, inRoom(store.Forget, "ann", 1, 0, ""))
		if got := roomPage(t, s, "ann"); len(got) != 1 || strings.Count(got[0], "y") != pieces {
			t.Errorf("the room has %.100s", got)
		}
		if changes, usage := len(wholeFeed(t, s)), usageOf(t, s); changes != 4 || usage != store.MessageBytes+pieces {
			t.Errorf("%d changes and %d bytes are left", changes, usage)
		}
	})
}

func TestBackupHasNoFormerText(t *testing.T) {
	g := openGroup(t, t.TempDir())
	defer g.Close()
	// Random texts, which the tables cannot compress.
	random := rand.New(rand.NewPCG(seed.Of(t), 41))
	text := func() string { return fmt.Sprintf("%016x%016x", random.Uint64(), random.Uint64()) }
	former, latest := []string{text(), text(), text()}, text()
	for _, op := range []store.Op{
		sayInRoom("ann", 1, former[0], true), inRoom(store.Append, "ann", 1, 32, former[1]), inRoom(store.End, "ann", 1, 64, ""),
		inRoom(store.Edit, "ann", 1, 0, former[2]), inRoom(store.Edit, "ann", 1, 0, latest),
	} {
		appendOps(t, g, op)
	}
	stream, _, err := g.Backup()
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	backup, err := io.ReadAll(stream)
	has := func(text string) bool { return bytes.Contains(backup, []byte(text[4:20])) }
	if err != nil || !has(latest) || slices.ContainsFunc(former, has) {
		t.Errorf("the backup has the latest text: %t, a former one: %t; %v", has(latest), slices.ContainsFunc(former, has), err)
	}
}

// revisionSample has a message in each state.
const revisionSample = sample("../../../../testdata/formats/6/revisions")

func TestFrozenRevisions(t *testing.T) {
	if *freezeMQTTState {
		revisionSample.freeze(t, func(t *testing.T, s testStore) {
			appendOps(t, s, store.Op{Kind: store.Upgrade})
			for _, op := range []store.Op{
				inRoom(store.Join, "ann", 0, 0, ""), inRoom(store.Join, "bob", 0, 0, ""),
				sayInRoom("ann", 1, "helo", false), inRoom(store.Edit, "ann", 1, 0, "hello"),
				inRoom(store.React, "bob", 1, 0, "+1"), inRoom(store.React, "ann", 1, 0, "-1"), inRoom(store.Unreact, "ann", 1, 0, "-1"),
				sayInRoom("ann", 2, "who", true), inRoom(store.End, "ann", 2, 3, "le"),
				sayInRoom("ann", 3, "so", true), inRoom(store.Append, "ann", 3, 2, " far"),
			} {
				appendOps(t, s, op)
			}
		})
	}
	revisionSample.inEachStore(t, func(t *testing.T, s withMQTTState) {
		if got := fmt.Sprint(roomPage(t, s, "bob")); got != `["hello"[edited][{+1 1 true}] "whole"[][] "so far"[open][]]` {
			t.Errorf("the sample has %s", got)
		}
		appendOps(t, s, inRoom(store.End, "ann", 3, 6, "!"), inRoom(store.Recall, "ann", 1, 0, ""))
		if got := fmt.Sprint(roomPage(t, s, "bob"), usageOf(t, s)); got != `[""[recalled][] "whole"[][] "so far!"[][]] 312` {
			t.Errorf("after an end and a recall: %s", got)
		}
	})
}

// TestFormat5TakesRevisions migrates what the last format has written.
func TestFormat5TakesRevisions(t *testing.T) {
	purgeSample.inEachStore(t, func(t *testing.T, s withMQTTState) {
		before := showMQTTState(t, s)
		appendOps(t, s, inRoom(store.Join, "ann", 0, 0, ""))
		seq := appendOps(t, s, sayInRoom("ann", 1<<40, "helo", false))[0].Seq
		appendOps(t, s, inRoom(store.Edit, "ann", seq, 0, "hello"))
		if got := fmt.Sprint(roomPage(t, s, "ann")); got != `["hello"[edited][]]` {
			t.Errorf("the room has %s", got)
		}
		if after := showMQTTState(t, s); !strings.Contains(after, "b=later c=queued room=hello; retained b=later;") {
			t.Errorf("the MQTT state had %s, and has %s", before, after)
		}
	})
}
