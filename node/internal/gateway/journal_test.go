package gateway

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
)

// journaled counts the journal entries that report a message as written, and as told.
func journaled(t *testing.T, path string, counter uint64) (written, told int) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(b)) {
		var l ownership.JournalLine
		if json.Unmarshal([]byte(line), &l) != nil || !slices.Contains(l.IDs, wire.MessageID{Instance: 7, Counter: counter}) {
			continue
		}
		if l.Checked == 0 || l.Client != "bob" {
			t.Errorf("%+v", l)
		}
		switch l.Event {
		case "write":
			written++
		case "told":
			told++
		}
	}
	return written, told
}

// The journal records every written message before its result is known. The journal contains
// Delivered only if the sender got this result.
func TestJournal(t *testing.T) {
	var path string
	both(t, func(c *Config, _ *fakeNode) {
		path = filepath.Join(t.TempDir(), "journal")
		j, err := ownership.OpenJournal(path, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = j.Close() })
		c.Journal = j
	}, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		s := r.login(c, "bob")
		var rc receipts
		for counter, ack := range []wire.AckMode{1: wire.AckNone, 2: wire.AckOwner, 3: wire.AckClient} {
			if counter == 0 {
				continue
			}
			m := message(uint64(counter), ack, "x")
			m.Ref = uint64(counter)
			if code := s.deliverCode(m, &rc, nil); code != wire.None {
				t.Fatal(code)
			}
			expect(t, c, wire.TypeDeliver)
		}
		rc.wait(t, 2, wire.Delivered)
		want := func(counter uint64, written, told int) {
			t.Helper()
			if w, n := journaled(t, path, counter); w != written || n != told {
				t.Errorf("message %d: written %d times, told %d times, want %d and %d", counter, w, n, written, told)
			}
		}
		want(1, 1, 0)
		want(2, 1, 1)
		want(3, 1, 0)
		c.send(&wire.Frame{Type: wire.TypeAck, Instance: 7, ID: 3})
		rc.wait(t, 3, wire.Delivered)
		want(3, 1, 1)
	})
}
