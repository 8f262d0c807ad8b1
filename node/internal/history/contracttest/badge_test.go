package contracttest

import (
	"maps"
	"testing"

	"imroute/node/internal/history"
)

func TestBadgeLooksOnlyAtUnreadConversations(t *testing.T) {
	inBothStores(t, func(t *testing.T, s testStore) {
		mute := func(with string) history.Op { return history.Preference{Muted: new(true)}.Op("t", "bob", to(with)) }
		appendOps(t, s, inRoom(history.Join, "bob", 0, 0, ""))
		for i, from := range []string{"ann", "cem"} {
			appendOps(t, s, history.Op{Kind: history.Send, Tenant: "t", From: from, To: to("bob"), Sender: uint64(i + 1), ID: 1})
		}
		appendOps(t, s, mute("#room"), mute("ann"))
		heads := askStore(t, s, history.QuestionOf(history.BadgeQuery("t", "bob"))).Heads
		muted := map[string]bool{}
		for _, h := range heads {
			muted[h.To.Name] = h.Muted
		}
		if want := map[string]bool{"ann": true, "cem": false, "room": false}; !maps.Equal(muted, want) || history.Badge(heads) != 1 {
			t.Errorf("the heads are %+v", heads)
		}
	})
}
