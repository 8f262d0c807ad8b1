package api

import (
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/raftfsm"
)

func TestMatchKey(t *testing.T) {
	id, key, hash := newKey()
	at := time.Unix(1_800_000_000, 0)
	k := raftfsm.APIKey{ID: id, Hash: hash, Scopes: wire.ScopeSend, ExpiresUnix: at.Unix() + 10}
	find := func(asked string) (raftfsm.APIKey, bool) { return k, asked == id }
	gotID, secret, ok := parseKey(key)
	if !ok || gotID != id {
		t.Fatal(key)
	}
	if got, ok := matchKey(find, id, secret, at); !ok || got.ID != id || got.Scopes != wire.ScopeSend {
		t.Errorf("%+v %v", got, ok)
	}
	if _, ok := matchKey(find, id, secret, at.Add(10*time.Second)); ok {
		t.Error("it has expired")
	}
	if _, ok := matchKey(find, "000000000000", secret, at); ok {
		t.Error("there is no such id")
	}
	if _, ok := matchKey(find, id, strings.Repeat("A", len(secret)), at); ok {
		t.Error("another secret")
	}
	if _, again, _ := newKey(); again == key {
		t.Error("twice the same key")
	}
}

// FuzzParseKey: parseKey splits every text into the parts of a key, or refuses the text.
func FuzzParseKey(f *testing.F) {
	_, key, _ := newKey()
	f.Add(key)
	f.Add(admin.KeyPrefix)
	f.Add("imk1-0123456789ab-")
	f.Fuzz(func(t *testing.T, key string) {
		id, secret, ok := parseKey(key)
		if ok && admin.KeyPrefix+id+"-"+secret != key {
			t.Fatalf("%q is %q and %q", key, id, secret)
		}
		if !ok && id+secret != "" {
			t.Fatalf("refused, and still %q and %q", id, secret)
		}
	})
}
