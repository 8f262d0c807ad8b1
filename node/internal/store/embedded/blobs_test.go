package embedded

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/node/internal/store"
	"imroute/testdata/kit/wait"
)

func TestLostBlobFiles(t *testing.T) {
	damages := map[string]func(path string) error{
		"deleted":   os.Remove,
		"emptied":   func(path string) error { return os.Truncate(path, 0) },
		"cut short": func(path string) error { return os.Truncate(path, 50) },
	}
	for name, damage := range damages {
		t.Run(name+" before the start", func(t *testing.T) {
			dir, file := stateWithBlob(t)
			if err := damage(file); err != nil {
				t.Fatal(err)
			}
			_, err := readFlipped(t, dir)
			wantDamageIn(t, file, err)
		})
		t.Run(name+" while the state is open", func(t *testing.T) {
			dir, file := stateWithBlob(t)
			s, running := openUntilFatal(t, dir)
			if err := damage(file); err != nil {
				t.Fatal(err)
			}
			_, _, err := checksum(t.Context(), s.db, nil) // like a compaction, it recovers from no panic
			wantDamageIn(t, file, err)
			wantDamageIn(t, file, context.Cause(running))
		})
	}
}

func TestDamagedBlobIsNotRewritten(t *testing.T) {
	dir, file := stateWithBlob(t)
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	content[10] ^= 1
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	s, running := openUntilFatal(t, dir)
	for at := uint64(1); at < flippedMessages; at += 2 { // half of the file becomes garbage
		if err := s.db.Delete(key(rowChange, nil, at), pebble.NoSync); err != nil {
			t.Fatal(err)
		}
	}
	_ = s.db.Compact(running, []byte{0}, []byte{0xff}, false) // the damage may end it
	wait.Until(t, "the report of the damage", func() bool { return running.Err() != nil })
	wantDamageIn(t, file, context.Cause(running))
}

// openUntilFatal returns a state, and a context that ends with its first fatal error.
func openUntilFatal(t *testing.T, dir string) (*State, context.Context) {
	t.Helper()
	running, stop := context.WithCancelCause(t.Context())
	s, err := OpenState(StateConfig{Dir: dir, FS: vfs.Default, Log: slog.New(slog.DiscardHandler), Fatal: stop})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s, running
}

// stateWithBlob returns the folder of a closed state that has nothing to compact, and a blob file in it.
func stateWithBlob(t *testing.T) (dir, file string) {
	t.Helper()
	dir = t.TempDir()
	if _, err := readFlipped(t, dir); err != nil {
		t.Fatal(err)
	}
	s, err := OpenState(StateConfig{Dir: dir, FS: vfs.Default, Log: slog.New(slog.DiscardHandler), Fatal: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false), s.Close()); err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.blob"))
	if len(files) == 0 {
		t.Fatalf("no blob file: %v", err)
	}
	return dir, files[len(files)-1]
}

func wantDamageIn(t *testing.T, file string, err error) {
	t.Helper()
	if !errors.Is(err, store.ErrDamaged) || !strings.Contains(err.Error(), filepath.Base(file)) {
		t.Errorf("%v, want damage in %s", err, filepath.Base(file))
	}
}
