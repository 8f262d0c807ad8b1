package routing

import "testing"

func TestSeen(t *testing.T) {
	var s SeenStored
	ann, bob := SourceOf("ann", "t", 0), SourceOf("bob", "t", 0)
	first, other := StoredKey{At: 5}, StoredKey{At: 5, Part: 1}
	if s.Seen(first, ann) || s.Seen(other, ann) || !s.Seen(first, AnySource) || !s.Seen(other, AnySource) {
		t.Error("each key must be new once")
	}
	for i := range uint64(2 * MaxSeenStored) {
		s.Seen(StoredKey{At: 100 + i}, bob)
	}
	if len(s.known) > MaxSeenStored {
		t.Errorf("%d keys are kept", len(s.known))
	}
	if !s.Seen(first, ann) || s.Seen(other, AnySource) {
		t.Error("a forgotten key must count as seen only with a source")
	}
	if s.Seen(StoredKey{At: 6}, ann) {
		t.Error("the messages of others have hidden one that never came")
	}
}

func TestSourcesAreBounded(t *testing.T) {
	var s SeenStored
	for i := range uint64(4 * MaxSeenStored) {
		s.Seen(StoredKey{At: 1 + i}, StoredSource(1+i))
	}
	if len(s.young)+len(s.old) > 2*MaxSeenStored || !s.Seen(StoredKey{At: 1}, 1) {
		t.Errorf("%d sources are kept, or a forgotten one passes again", len(s.young)+len(s.old))
	}
}
