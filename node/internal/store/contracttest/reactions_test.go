package contracttest

import (
	"fmt"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

func TestForwardedMessageHasNoReactions(t *testing.T) {
	inBothStores(t, func(t *testing.T, s testStore) {
		appendOps(t, s, inRoom(store.Join, "ann", 0, 0, ""), sayInRoom("ann", 1, "helo", false))
		forward := sayInRoom("ann", 2, "see", false)
		forward.To, forward.Refs = to("eve"), []store.Ref{{Kind: wire.ToGroup, To: "room", Seq: 1}}
		appendOps(t, s, forward, inRoom(store.Edit, "ann", 1, 0, "hello"), inRoom(store.React, "ann", 1, 0, "+1"))

		outsider := newScreen("eve")
		outsider.take(askStore(t, s, store.Question{Tenant: "t", User: "eve", With: to("ann"), Refs: 1}).Changes)
		if got := fmt.Sprint(outsider.shown()); got != `["hello"[edited][]]` {
			t.Errorf("the outsider sees %s", got)
		}
		if got := fmt.Sprint(roomPage(t, s, "ann")); got != `["hello"[edited][{+1 1 true}]]` {
			t.Errorf("the member sees %s", got)
		}
	})
}

// TestReactionsAreCounted: a key counts once for each user, however often it is set and removed.
func TestReactionsAreCounted(t *testing.T) {
	inBothStores(t, func(t *testing.T, s testStore) {
		appendOps(t, s, inRoom(store.Join, "ann", 0, 0, ""), inRoom(store.Join, "bob", 0, 0, ""), sayInRoom("ann", 1, "hello", false))
		for _, key := range []string{"a", "b", "a"} {
			appendOps(t, s, inRoom(store.React, "ann", 1, 0, key), inRoom(store.Unreact, "ann", 1, 0, key))
			appendOps(t, s, inRoom(store.React, "bob", 1, 0, key))
		}
		page := askStore(t, s, store.Question{Tenant: "t", User: "ann", With: to("#room"), Limit: 1})
		if got := page.Changes[0].State.Reacted; got != 4 {
			t.Errorf("%d reactions are counted, want 4", got)
		}
	})
}
