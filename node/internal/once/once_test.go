package once

import "testing"

func TestSeen(t *testing.T) {
	var s Set
	first, other := Key{At: 5}, Key{At: 5, Part: 1}
	if s.Seen(first, true) || s.Seen(other, true) || !s.Seen(first, false) || !s.Seen(other, false) {
		t.Error("each key must be new once")
	}
	for i := range uint64(Limit) {
		s.Seen(Key{At: 100 + i}, true)
	}
	if len(s.known) > Limit {
		t.Errorf("%d keys are kept", len(s.known))
	}
	if !s.Seen(first, true) || s.Seen(other, false) {
		t.Error("a forgotten key must count as seen only with atMostOnce")
	}
}
