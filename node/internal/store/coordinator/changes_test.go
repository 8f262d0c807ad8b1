package coordinator

import (
	"testing"

	"imroute/node/admin"
	"imroute/node/internal/store"
)

// TestTypesInFeed: the table of kinds cannot import the names that package admin has for them.
func TestTypesInFeed(t *testing.T) {
	for kind, want := range map[store.Kind]string{
		store.Send: admin.ChangeMessage, store.Recall: admin.ChangeRecall, store.Read: admin.ChangeRead,
		store.Join: admin.ChangeJoin, store.Leave: admin.ChangeLeave, store.Forget: admin.ChangeDelete, store.Erase: admin.ChangeErase,
	} {
		if got := store.FeedEntryOf(&store.Change{Kind: kind}).Type; got != want {
			t.Errorf("kind %d is %q in the feed, want %q", kind, got, want)
		}
	}
}
