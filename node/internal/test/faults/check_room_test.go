package faults

import (
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
)

// wantOneViolation checks that a checker has found exactly one violation, which says something.
func wantOneViolation(t *testing.T, name string, found []string, says string) {
	t.Helper()
	if len(found) != 1 || !strings.Contains(found[0], says) {
		t.Errorf("%s: %q, want %q", name, found, says)
	}
}

// goodFill has room for two messages.
func goodFill() *fill {
	f := &fill{
		Tenant: "acme", Quota: 2*charge("a") + 50, Deleted: "first", Deletion: Span{35, 38},
		Histories: map[string][]string{"first": {"a", "b"}, "second": {"d", "e"}},
	}
	for i, code := range []wire.Code{wire.Stored, wire.Stored, wire.Full, wire.Stored, wire.Timeout, wire.Full} {
		at := time.Duration(10 * (i + 1))
		m := Stored{From: []string{"first", "second"}[i/3], Code: code, Call: at, Return: at + 1}
		f.Sent = append(f.Sent, storedText{m, "abcdef"[i : i+1]})
	}
	return f
}

func TestCheckRoom(t *testing.T) {
	if found := checkRoom([]*fill{goodFill()}, []Stored{{Code: wire.Stored}}); len(found) > 0 {
		t.Fatal(found)
	}
	for name, bad := range map[string]struct {
		spoil func(*fill)
		says  string
	}{
		"a refused message is stored": {func(f *fill) { f.Histories["second"][1] = "f" }, "refused with full, and is stored"},
		"a stored message is lost":    {func(f *fill) { f.Histories["first"] = []string{"a"} }, "is not in the history"},
		"the quota is exceeded": {func(f *fill) {
			f.Sent[2].Code, f.Histories["first"] = wire.Stored, []string{"a", "b", "c"}
		}, "and the quota is"},
		"refused although it fits": {func(f *fill) {
			f.Sent[1].Code, f.Histories["first"] = wire.Unavailable, []string{"a"}
		}, "from first were refused as full"},
		"room does not return": {func(f *fill) {
			f.Sent, f.Histories["second"] = f.Sent[:4], nil
			f.Sent[3].Code = wire.Full
		}, "with at most 0 of"},
	} {
		f := goodFill()
		bad.spoil(f)
		wantOneViolation(t, name, checkRoom([]*fill{f}, nil), bad.says)
	}
	wantOneViolation(t, "another tenant is refused", checkRoom([]*fill{goodFill()}, []Stored{{Code: wire.Full}}), "has no quota")
}
