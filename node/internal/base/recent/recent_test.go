package recent

import "testing"

func TestMap(t *testing.T) {
	m := Map[int, string]{Limit: 3}
	for i := range 100 {
		m.Put(i, "x")
		if v, ok := m.Get(0); !ok || v != "x" {
			t.Fatalf("0 is used all the time, and forgotten after %d", i)
		}
		if _, ok := m.Get(i); !ok || m.Len() > 6 {
			t.Fatalf("%d: %v, %d entries", i, ok, m.Len())
		}
	}
	if _, ok := m.Get(50); ok {
		t.Error("50 was not used for long, and is kept")
	}
	m.Rotate()
	if m.Get(0); m.Len() == 0 {
		t.Error("forgotten after one rotation")
	}
	if m.Rotate(); m.Len() == 0 {
		t.Error("0 was used since the last rotation")
	}
	m.Rotate()
	if m.Rotate(); m.Len() != 0 {
		t.Errorf("%d entries are left", m.Len())
	}
}
