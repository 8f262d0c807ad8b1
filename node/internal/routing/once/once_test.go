package once

import "testing"

func TestSeen(t *testing.T) {
	var s Set
	ann, bob := SourceOf("ann", "t", 0), SourceOf("bob", "t", 0)
	first, other := Key{At: 5}, Key{At: 5, Part: 1}
	if s.Seen(first, ann) || s.Seen(other, ann) || !s.Seen(first, AnySource) || !s.Seen(other, AnySource) {
		t.Error("each key must be new once")
	}
	for i := range uint64(2 * Limit) {
		s.Seen(Key{At: 100 + i}, bob)
	}
	if len(s.known) > Limit {
		t.Errorf("%d keys are kept", len(s.known))
	}
	if !s.Seen(first, ann) || s.Seen(other, AnySource) {
		t.Error("a forgotten key must count as seen only with a source")
	}
	if s.Seen(Key{At: 6}, ann) {
		t.Error("the messages of others have hidden one that never came")
	}
}

func TestSourcesAreBounded(t *testing.T) {
	var s Set
	for i := range uint64(4 * Limit) {
		s.Seen(Key{At: 1 + i}, Source(1+i))
	}
	if len(s.young)+len(s.old) > 2*Limit || !s.Seen(Key{At: 1}, 1) {
		t.Errorf("%d sources are kept, or a forgotten one passes again", len(s.young)+len(s.old))
	}
}
