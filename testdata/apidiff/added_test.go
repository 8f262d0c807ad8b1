package main

import (
	"strings"
	"testing"
)

func TestForbiddenAdditions(t *testing.T) {
	baseline, err := compile(t, released).baseline()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, was, is, want string }{
		{"no change", "", "", ""},
		{"function", "var Version", "func New()\nvar Version", "./p: New"},
		{"unexported function", "var Version", "func open()\nvar Version", ""},
		{"field", "Name string;", "Name, Tenant string;", "./p: ID.Tenant"},
		{"method", "var Version", "func (*Node) Stop()\nvar Version", "./p: Node.Stop"},
		{"field of an internal type", "Rate int", "Rate, Burst int", ""},
	} {
		m := compile(t, strings.Replace(released, c.was, c.is, 1))
		if got := m.forbiddenAdditions(baseline); got != nil {
			t.Errorf("%s in a package for users: %q", c.name, got)
		}
		m.closed = map[string]bool{"m/p": true}
		if got := strings.Join(m.forbiddenAdditions(baseline), "\n"); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
	m := compile(t, released)
	m.closed = map[string]bool{"m/p": true}
	if got := m.forbiddenAdditions(nil); len(got) == 0 {
		t.Error("a new package that is not for users passes")
	}
}

func TestOfferedTypeMayGrow(t *testing.T) {
	offering := strings.Replace(released, "var Version", "type Limits = q.Limits\nvar Version", 1)
	baseline, err := compile(t, released).baseline()
	if err != nil {
		t.Fatal(err)
	}
	for source, want := range map[string]string{released: "./internal/q: Limits.Burst", offering: ""} {
		m := compile(t, strings.Replace(source, "Rate int", "Rate, Burst int", 1))
		m.public, m.closed = []string{"m/p", "m/internal/q"}, map[string]bool{"m/internal/q": true}
		if got := strings.Join(m.forbiddenAdditions(baseline), "\n"); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestListedAdditionsPass(t *testing.T) {
	got := unlisted([]string{"./p: Node.Stop", "./p: Node.StopAll"}, "./p: ID.Tenant\n./p: Node.StopAll\r\n")
	if len(got) != 1 || got[0] != "./p: Node.Stop" {
		t.Errorf("unlisted are %q", got)
	}
}
