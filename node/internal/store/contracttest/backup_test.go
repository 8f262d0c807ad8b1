package contracttest

import (
	"bytes"
	"encoding/base64"
	"errors"
	"io"
	"math/rand/v2"
	"reflect"
	"testing"

	"imroute/node/internal/store"
)

func TestBackupHasNoDeletedText(t *testing.T) {
	g := openGroup(t, t.TempDir())
	defer g.Close()
	random := rand.NewChaCha8([32]byte{})
	text := func(size int) string { // compression leaves it readable
		b := make([]byte, size)
		_, _ = random.Read(b)
		return base64.StdEncoding.EncodeToString(b)
	}
	backup := func() []byte {
		r, size, err := g.Backup()
		if err != nil {
			t.Fatal(err)
		}
		all, err := io.ReadAll(r)
		if err := errors.Join(err, r.Close()); err != nil || int64(len(all)) != size {
			t.Fatalf("%d bytes, not %d; %v", len(all), size, err)
		}
		return all
	}
	has := func(backup []byte, text string) bool { return bytes.Contains(backup, []byte(text[8:40])) }

	ann := &user{t: t, s: g, name: "ann", sender: 1 << 40}
	var removals []store.Op
	stays := map[string]bool{}
	for _, size := range []int{48, 3000} { // Pebble keeps large values in files of their own
		kept, recalled, forgotten := text(size), text(size), text(size)
		stays[kept], stays[recalled], stays[forgotten] = true, false, false
		ann.say("bob", kept)
		removals = append(removals,
			store.Op{Kind: store.Recall, To: to("bob"), Seq: ann.say("bob", recalled)},
			store.Op{Kind: store.Forget, To: to("eve"), Seq: ann.say("eve", forgotten)})
	}
	before := backup()
	ann.do(removals...)
	for range 40 { // enough for three tables
		ann.say("dan", text(700<<10))
	}
	after, stored := backup(), everything(t, g)
	for text, want := range stays {
		if !has(before, text) || has(after, text) != want {
			t.Errorf("a text of %d bytes: in the first backup %t, in the second %t; want true and %t",
				len(text), has(before, text), has(after, text), want)
		}
	}

	ann.say("bob", "lost")
	if err := g.RestoreBackup(t.Context(), bytes.NewReader(after)); err != nil {
		t.Fatal(err)
	}
	if restored := everything(t, g); len(restored) < len(stored) || !reflect.DeepEqual(restored[:len(stored)], stored) {
		t.Errorf("%d changes were stored, and %d others are restored", len(stored), len(restored))
	}
}
