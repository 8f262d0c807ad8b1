package embedded

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/raftfsm/raftgroup"
)

const flippedMessages = 300

// readFlipped opens a folder, applies the whole log as a start does, and reads all messages. Each
// failure must end the node with advice.
func readFlipped(t *testing.T, dir string) (text string, err error) {
	t.Helper()
	var fatal atomic.Pointer[error]
	m := &machine{
		Dir: dir, FS: vfs.Default, Log: slog.New(slog.DiscardHandler), Fatal: func(err error) { fatal.CompareAndSwap(nil, &err) },
	}
	if m.state, err = OpenState(m.StateConfig); err != nil {
		return "", err
	}
	func() {
		defer m.judge(&err)
		for i := range uint64(flippedMessages) {
			op := store.Op{Kind: store.Send, From: "alice", To: store.Address{Name: "bob"}, Sender: 1, ID: i + 1, Payload: []byte(fmt.Sprint(i, strings.Repeat("x", int(i))))}
			if _, err = m.state.Apply(i+1, time.Unix(1, 0), []store.Op{op}); err == nil && i%100 == 99 {
				err = m.state.Flush()
			}
			if err != nil {
				return
			}
		}
		var r store.Reply
		r, err = m.state.Ask(store.PageQuery{User: "bob", With: store.Address{Name: "alice"}, Limit: store.MaxPage}, 0)
		for _, c := range r.Changes {
			text += fmt.Sprintf("%d %s\n", c.Seq, c.Payload)
		}
	}()
	err = errors.Join(err, m.state.Close())
	if p := fatal.Load(); p != nil {
		return "", *p
	} else if err != nil {
		t.Errorf("the node goes on after %v", err)
	}
	return text, err
}

// TestFlippedBytes damages each file of a state at many places. The node then stops with advice, or
// the damage does not matter.
func TestFlippedBytes(t *testing.T) {
	good := filepath.Join(t.TempDir(), "good")
	want, err := readFlipped(t, good)
	if err != nil || strings.Count(want, "\n") != flippedMessages {
		t.Fatalf("%d messages, %v", strings.Count(want, "\n"), err)
	}
	files, err := os.ReadDir(good)
	if err != nil {
		t.Fatal(err)
	}
	noticed := map[string]int{}
	for _, f := range files {
		b, err := os.ReadFile(filepath.Join(good, f.Name()))
		if err != nil {
			t.Fatal(err)
		}
		const tries = 12
		for i := range min(len(b), tries) {
			bad, at := good+"-"+fmt.Sprint(f.Name(), i), len(b)*i/tries
			if err := os.CopyFS(bad, os.DirFS(good)); err != nil {
				t.Fatal(err)
			}
			b[at] ^= 1 << (i % 8)
			err := os.WriteFile(filepath.Join(bad, f.Name()), b, 0o600)
			b[at] ^= 1 << (i % 8)
			if err != nil {
				t.Fatal(err)
			}
			switch got, err := readFlipped(t, bad); {
			case err == nil && got != want:
				t.Errorf("%s, byte %d of %d: damage is served, %d messages", f.Name(), at, len(b), strings.Count(got, "\n"))
			case err != nil && (!strings.HasSuffix(err.Error(), raftgroup.Advice) || len(err.Error()) > 800):
				t.Errorf("%s, byte %d of %d: no short advice: %v", f.Name(), at, len(b), err)
			case err != nil:
				noticed[filepath.Ext(f.Name())]++
			}
		}
	}
	if noticed[".sst"] == 0 || noticed[".blob"] == 0 {
		t.Errorf("damage was noticed in these files: %v", noticed)
	}
}

// TestGenerations: a backup may come from a cluster that was recovered more often. The next
// recovery still begins a new generation.
func TestGenerations(t *testing.T) {
	s := openState(t, vfs.NewMem())
	defer s.Close()
	s.generation, s.renewal = 48, 48
	if err := s.renumber(10, progress{generation: 1}, time.Now()); err != nil {
		t.Fatal(err)
	}
	for i, want := range []uint16{49, 49, 50, 50} {
		renewal, send := store.Op{Kind: store.Renew, Seq: store.Seq(i / 2 * 16)}, store.Op{Kind: store.Send, From: "a", To: store.Address{Name: "b"}, Sender: 1, ID: uint64(i + 1)}
		if _, err := s.Apply(uint64(11+2*i), time.Now(), []store.Op{renewal}); err != nil {
			t.Fatal(err)
		}
		a, err := s.Apply(uint64(12+2*i), time.Now(), []store.Op{send})
		if err != nil || wire.Epoch(a[0].At).Generation() != want {
			t.Errorf("message %d: %+v, %v; want generation %d", i, a, err, want)
		}
	}
}
