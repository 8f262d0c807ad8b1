package dev

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/testdata/kit/ports"
)

// beside returns a second World with the same context file.
func beside(w *clitest.World, t *testing.T) *clitest.World {
	o := newWorld(t)
	o.Env["IMCTL_CONTEXT"] = w.ContextPath()
	return o
}

// remembered returns the contents of the context file as "current of name name…".
func remembered(w *clitest.World, t *testing.T) string {
	t.Helper()
	f, err := kit.ReadContextFile(w.ContextPath())
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, c := range f.Contexts {
		names = append(names, c.Name)
	}
	slices.Sort(names)
	return strings.TrimSpace(fmt.Sprintf("%q of %s", f.Current, strings.Join(names, " ")))
}

// TestTwoDevs: two "imctl dev" run at the same time, and both are in the context file. The later
// one is the current cluster until it ends. Then the earlier current cluster returns if it still
// exists.
func TestTwoDevs(t *testing.T) {
	w, base := newWorld(t), ports.Base(t)
	want := func(want string) {
		t.Helper()
		if got := remembered(w, t); got != want {
			t.Errorf("remembered %s, want %s", got, want)
		}
	}
	w.SaveContext(t, kit.ClusterContext{Name: "prod", Cluster: "p", Admin: []string{"p:1"}})
	first := startDevIn(t, beside(w, t), base, "ok", "--nodes", "1")
	first.ready(t, "")
	want(`"dev" of dev prod`)
	if out := first.out.String(); !strings.Contains(out, "One node survives no failure") || strings.Contains(out, "kill -9") {
		t.Error(out)
	}
	if !first.logged("(context dev), and prod again when it ends")() {
		t.Error(first.errs.String())
	}
	second := startDevIn(t, beside(w, t), base, "ok", "--nodes", "1")
	second.ready(t, "")
	want(`"dev2" of dev dev2 prod`)
	if !second.logged("context dev, data " + first.cluster.Data + ". Commands without --addr now use this cluster, dev2;")() {
		t.Error(second.errs.String())
	}
	second.end(t)
	want(`"dev" of dev prod`)
	if !second.logged("commands without --addr use dev again")() {
		t.Error(second.errs.String())
	}

	// Now the first cluster ends first.
	third := startDevIn(t, beside(w, t), base, "ok", "--nodes", "1")
	third.ready(t, "")
	want(`"dev2" of dev dev2 prod`)
	first.end(t)
	want(`"dev2" of dev2 prod`)
	third.end(t)
	want(`"prod" of prod`)

	// A killed one left its context behind.
	w.SaveContext(t, kit.ClusterContext{Name: "dev", Cluster: "killed", Dev: true, Data: filepath.Join(t.TempDir(), "removed"), Before: "prod"})
	after := startDevIn(t, beside(w, t), base, "ok", "--nodes", "1")
	after.ready(t, "")
	want(`"dev" of dev prod`)
	after.end(t)
	want(`"prod" of prod`)

	// The user has chosen another cluster meanwhile.
	fourth := startDevIn(t, beside(w, t), base, "ok", "--nodes", "1")
	fourth.ready(t, "")
	want(`"dev" of dev prod`)
	if err := w.App(nil, nil).UpdateContext(func(f *kit.ContextFile) error { f.Current = "prod"; return nil }); err != nil {
		t.Fatal(err)
	}
	fourth.end(t)
	want(`"prod" of prod`)
}

// TestNodeOfRunningDev: a manually started node of a running "imctl dev" must not count as
// another cluster.
func TestNodeOfRunningDev(t *testing.T) {
	w := newWorld(t)
	data := filepath.Join(t.TempDir(), "D")
	d := startDevIn(t, beside(w, t), ports.Base(t), "ok", "--nodes", "2", "--data", data)
	d.ready(t, data)
	// A ready node stores its cluster id, which must lead to the existing entry.
	f, err := kit.ReadContextFile(w.ContextPath())
	if err != nil || len(f.Contexts) != 1 || f.Contexts[0].Cluster != filepath.Base(data) {
		t.Fatalf("%v %+v", err, f)
	}
	f.Merge(kit.ClusterContext{Cluster: f.Contexts[0].Cluster, Dev: true, Admin: []string{d.cluster.Nodes[1].Admin}, Client: []string{d.cluster.Nodes[1].ClientTCP}})
	if c := f.Contexts[0]; len(f.Contexts) != 1 || f.Current != "dev" || len(c.Admin) != 2 || c.Data != data {
		t.Errorf("%+v", f)
	}
	d.end(t)
}
