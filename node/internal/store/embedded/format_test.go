package embedded

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/raftfsm/raftgroup"
)

var hello = store.Op{Kind: store.Send, From: "alice", To: store.Address{Name: "bob"}, Sender: 1, ID: 1, Payload: []byte("hello")}

// applyNext applies ops as the next entry of the log.
func applyNext(t *testing.T, s *State, ops ...store.Op) []store.Answer {
	t.Helper()
	answers, err := s.Apply(s.Index()+1, time.UnixMilli(1000), ops)
	if err != nil {
		t.Fatal(err)
	}
	return answers
}

func wantNewer(t *testing.T, err error) {
	t.Helper()
	if !errors.Is(err, wire.ErrNewer) || strings.Contains(err.Error(), raftgroup.Advice) {
		t.Fatalf("got %v, want only the advice to start the newer version", err)
	}
}

func TestPebbleFormatIsPinned(t *testing.T) {
	s := openState(t, vfs.NewMem())
	defer s.Close()
	if got := s.db.FormatMajorVersion(); got != 24 {
		t.Errorf("Pebble writes format %d: released programs read up to 24", got)
	}
}

func TestNewerStateIsRefused(t *testing.T) {
	for name, change := range map[string]func(*pebble.DB, vfs.FS) error{
		"format": func(db *pebble.DB, _ vfs.FS) error {
			return db.Set([]byte{rowFormat}, []byte{store.NewestFormat + 1}, pebble.NoSync)
		},
		"row between known ones": func(db *pebble.DB, _ vfs.FS) error { return db.Set([]byte("b\xff"), nil, pebble.NoSync) },
		"first row":              func(db *pebble.DB, _ vfs.FS) error { return db.Set([]byte{0}, nil, pebble.NoSync) },
		"last row":               func(db *pebble.DB, _ vfs.FS) error { return db.Set([]byte{0xff, 1}, nil, pebble.NoSync) },
		"Pebble": func(_ *pebble.DB, fs vfs.FS) error {
			f, err := fs.Create(fmt.Sprintf("history/marker.format-version.000099.%03d", pebbleFormat+1), vfs.WriteCategoryUnspecified)
			if err != nil {
				return err
			}
			return f.Close()
		},
	} {
		t.Run(name, func(t *testing.T) {
			fs := vfs.NewMem()
			s := openState(t, fs)
			applyNext(t, s, hello)
			if err := errors.Join(change(s.db, fs), s.Flush(), s.Close()); err != nil {
				t.Fatal(err)
			}
			_, err := OpenState(StateConfig{Dir: "history", FS: fs, Log: slog.New(slog.DiscardHandler)})
			wantNewer(t, err)
		})
	}
}

func TestRowsWithoutProgressAreDamage(t *testing.T) {
	fs := vfs.NewMem()
	s := openState(t, fs)
	applyNext(t, s, hello)
	if err := errors.Join(s.db.Delete([]byte{rowProgress}, pebble.NoSync), s.Flush(), s.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenState(StateConfig{Dir: "history", FS: fs, Log: slog.New(slog.DiscardHandler)}); !errors.Is(err, store.ErrDamaged) {
		t.Fatalf("got %v, want damage", err)
	}
}

func TestNewerEntryStopsTheMember(t *testing.T) {
	var fatal error
	m := &machine{Fatal: func(err error) { fatal = err }, state: openState(t, vfs.NewMem())}
	defer m.state.Close()
	entry := encodeOps(time.UnixMilli(1000), []store.Op{hello})
	entry[0] = store.NewestFormat + 1
	m.Apply(&raft.Log{Index: 1, Data: entry})
	wantNewer(t, fatal)
	if m.state.Index() != 0 {
		t.Error("the entry was applied")
	}
}

func TestOnlyAnUpgradeRaisesTheFormat(t *testing.T) {
	fs := vfs.NewMem()
	s := openState(t, fs)
	at := time.UnixMilli(1_700_000_000_000)
	for _, step := range []struct {
		op            store.Op
		entry, format uint8
	}{{hello, 0, store.Format2}, {store.Op{Kind: store.Upgrade}, store.Format3, store.Format3}, {hello, 0, store.Format3}} {
		entry := encodeOps(at, []store.Op{step.op})
		when, ops, err := decodeOps(nil, entry)
		if err != nil || !when.Equal(at) || entry[0] != step.entry {
			t.Fatalf("the entry of kind %d begins with %d, and has the time %v: %v", step.op.Kind, entry[0], when, err)
		}
		applyNext(t, s, ops...)
		if err := errors.Join(s.Flush(), s.Close()); err != nil {
			t.Fatal(err)
		}
		if s = openState(t, fs); s.format != step.format {
			t.Errorf("format %d after an op of kind %d, want %d", s.format, step.op.Kind, step.format)
		}
	}
	_ = s.Close()
}

func TestOnlyPropsNeedFormat4(t *testing.T) {
	for props, want := range map[string]byte{"": 0, "props": store.Format4} {
		op := store.Op{Kind: store.Send}
		op.SetContent([]byte(props), []byte("text"))
		if got := encodeOps(time.Now(), []store.Op{op})[0]; got != want {
			t.Errorf("with %q the entry has format %d", props, got)
		}
	}
}
