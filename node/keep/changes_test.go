package keep

import (
	"testing"

	"imroute/node/admin"
	"imroute/node/internal/history"
)

// TestTypesInFeed: the table of kinds cannot import the names that package admin has for them.
func TestTypesInFeed(t *testing.T) {
	for kind, want := range map[history.Kind]string{
		history.Send: admin.ChangeMessage, history.Recall: admin.ChangeRecall, history.Read: admin.ChangeRead,
		history.Join: admin.ChangeJoin, history.Leave: admin.ChangeLeave, history.Forget: admin.ChangeDelete, history.Erase: admin.ChangeErase,
	} {
		if got := history.FeedEntryOf(&history.Change{Op: history.Op{Kind: kind}}).Type; got != want {
			t.Errorf("kind %d is %q in the feed, want %q", kind, got, want)
		}
	}
}
