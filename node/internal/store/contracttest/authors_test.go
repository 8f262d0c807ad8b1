package contracttest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// byAuthor makes an op of one of ann's workers.
func byAuthor(author uint64, kind store.Kind, seq store.Seq, offset uint64, text string) store.Op {
	o := inRoom(kind, "ann", seq, offset, text)
	o.Author = author
	if kind == store.Send || kind == store.Claim {
		o.Sender, o.ID, o.Streamed, o.Exclusive = 1, uint64(seq), true, true
		o.Data, o.StoppableBy = fmt.Sprint(author), "bob"
	}
	return o
}

// staySilent applies what the writer does once all authors have been silent for so long.
func staySilent(t *testing.T, s testStore, long time.Duration) {
	t.Helper()
	var silence store.Silence
	ask := func(q store.Query) (store.Reply, error) {
		return s.Ask(t.Context(), store.QuestionOf(q), s.Last())
	}
	for _, now := range []time.Duration{0, long} {
		ops, err := silence.Look(ask, now)
		if err != nil {
			t.Fatal(err)
		}
		if len(ops) > 0 {
			appendOps(t, s, ops...)
		}
	}
}

// expectCodes applies ops in one batch.
func expectCodes(t *testing.T, s testStore, want string, ops ...store.Op) {
	t.Helper()
	var got []wire.Code
	for _, a := range appendOps(t, s, ops...) {
		got = append(got, a.Code)
	}
	if fmt.Sprint(got) != want {
		t.Fatalf("the answers are %v, want %s", got, want)
	}
}

func TestSuccessors(t *testing.T) {
	inBothStores(t, func(t *testing.T, s testStore) {
		device := newScreen("bob")
		shows := func(want string) {
			t.Helper()
			device.sync(t, s)
			if page := roomPage(t, s, "bob"); fmt.Sprint(page) != want || !slices.Equal(page, device.shown()) {
				t.Fatalf("the history has %s and the device %s, want %s", page, device.shown(), want)
			}
		}
		claim := func(author uint64, text string) store.Op { return byAuthor(author, store.Claim, 1, 0, text) }
		appendOps(t, s, inRoom(store.Join, "bob", 0, 0, ""), byAuthor(1, store.Send, 1, 0, "one"))
		staySilent(t, s, store.AuthorSilence-1)
		expectCodes(t, s, "[not_author]", claim(2, ""))

		// An author who is back in time stays.
		staySilent(t, s, store.AuthorSilence)
		expectCodes(t, s, "[ok not_author]", byAuthor(1, store.Append, 1, 3, " more"), claim(2, ""))
		shows(`["one more"[open][]]`)

		staySilent(t, s, store.AuthorSilence)
		expectCodes(t, s, "[ok not_author not_author ok ok]",
			claim(2, "t"), claim(3, ""), byAuthor(1, store.Append, 1, 1, "x"), byAuthor(2, store.Append, 1, 1, "wo"), claim(2, "t"))
		shows(`["two"[open][]]`)

		// An abandoned message opens again.
		staySilent(t, s, store.StreamSilence)
		shows(`["two"[incomplete][]]`)
		expectCodes(t, s, "[not_author ok]", byAuthor(2, store.End, 1, 3, ""), claim(3, "three"))
		shows(`["three"[open][]]`)

		// But not after a stop.
		staySilent(t, s, store.StreamSilence)
		expectCodes(t, s, "[ok gone]", inRoom(store.Stop, "bob", 1, 0, ""), claim(4, ""))
		shows(`["three"[incomplete][]]`)

		// The data counts against the quota, until the message is deleted.
		appendOps(t, s, store.QuotaSetting{Tenant: "t", Bytes: 110}.Op())
		expectCodes(t, s, "[full ok]", inRoom(store.SetData, "ann", 1, 0, "12345"), inRoom(store.SetData, "ann", 1, 0, "1234"))
		appendOps(t, s, inRoom(store.Forget, "ann", 1, 0, ""))
		if changes, usage := len(wholeFeed(t, s)), usageOf(t, s); changes != 2 || usage != 0 {
			t.Errorf("%d changes and %d bytes are left", changes, usage)
		}
	})
}

// authorSample has a stopped message, a stalled one, and one that a successor has begun again.
const authorSample = sample("../../../../testdata/formats/7/authors")

func TestFrozenAuthors(t *testing.T) {
	if *freezeMQTTState {
		authorSample.freeze(t, func(t *testing.T, s testStore) {
			appendOps(t, s, store.Op{Kind: store.Upgrade})
			appendOps(t, s, inRoom(store.Join, "bob", 0, 0, ""), byAuthor(1, store.Send, 1, 0, "stopped"),
				byAuthor(2, store.Send, 2, 0, "stalled"), byAuthor(3, store.Send, 3, 0, "former"))
			appendOps(t, s, inRoom(store.Stop, "bob", 1, 0, ""), inRoom(store.SetData, "ann", 1, 0, "{}"))
			staySilent(t, s, store.AuthorSilence)
			appendOps(t, s, byAuthor(4, store.Claim, 3, 0, "ag"), byAuthor(4, store.Append, 3, 2, "ain"))
		})
	}
	authorSample.inEachStore(t, func(t *testing.T, s withMQTTState) {
		if got := fmt.Sprint(roomPage(t, s, "bob")); got != `["stopped"[][] "stalled"[open][] "again"[open][]]` {
			t.Errorf("the sample has %s", got)
		}
		var changes []string
		for _, c := range everything(t, s) {
			if entry := store.FeedEntryOf(&c); entry.Data != "" {
				changes = append(changes, entry.Type+":"+string(entry.Data))
			}
		}
		if got := fmt.Sprint(changes); got != "[message:{} message:2 message:4 end:{} data:{} stalled:2 restart:4]" {
			t.Errorf("its changes are %s", got)
		}
		expectCodes(t, s, "[stopped ok not_author ok]", byAuthor(1, store.Append, 1, 7, ""), byAuthor(5, store.Claim, 2, 0, ""),
			byAuthor(3, store.End, 3, 5, ""), inRoom(store.Stop, "bob", 3, 0, ""))
	})
}

// TestFormat6TakesAStop migrates what the last format has written.
func TestFormat6TakesAStop(t *testing.T) {
	revisionSample.inEachStore(t, func(t *testing.T, s withMQTTState) {
		expectCodes(t, s, "[not_author ok ok]",
			byAuthor(1, store.Claim, 3, 0, ""), inRoom(store.Stop, "ann", 3, 0, ""), inRoom(store.SetData, "ann", 1, 0, "1"))
		if got := fmt.Sprint(roomPage(t, s, "bob")); got != `["hello"[edited][{+1 1 true}] "whole"[][] "so far"[][]]` {
			t.Errorf("the room has %s", got)
		}
	})
}
