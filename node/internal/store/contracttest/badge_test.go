package contracttest

import (
	"maps"
	"testing"

	"imroute/node/internal/store"
)

func TestBadgeLooksOnlyAtUnreadConversations(t *testing.T) {
	inBothStores(t, func(t *testing.T, s testStore) {
		mute := func(with string) store.Op { return store.Preference{Muted: new(true)}.Op("t", "bob", to(with)) }
		appendOps(t, s, inRoom(store.Join, "bob", 0, 0, ""))
		for i, from := range []string{"ann", "cem"} {
			appendOps(t, s, store.Op{Kind: store.Send, Tenant: "t", From: from, To: to("bob"), Sender: uint64(i + 1), ID: 1})
		}
		appendOps(t, s, mute("#room"), mute("ann"))
		heads := askStore(t, s, store.QuestionOf(store.BadgeQuery("t", "bob"))).Heads
		muted := map[string]bool{}
		for _, h := range heads {
			muted[h.To.Name] = h.Muted
		}
		if want := map[string]bool{"ann": true, "cem": false, "room": false}; !maps.Equal(muted, want) || store.Badge(heads) != 1 {
			t.Errorf("the heads are %+v", heads)
		}
	})
}
