package mesh

import (
	"errors"
	"testing"

	"imroute/mesh/wire"
	"imroute/testdata/kit/wait"
)

// A copy of a node's data folder starts while the original node runs. Every peer refuses the
// copy with a reason. The original node continues.
func TestCopyOfRunningNodeIsTurnedAway(t *testing.T) {
	c := newCluster(t)
	told := map[string]chan error{"original": make(chan error, 1000), "copy": make(chan error, 1000)}
	ident := c.identity(2)
	twin := func(name string) func(*Config, *Mesh) {
		return configure(func(cfg *Config) {
			cfg.Identity, stubOf(cfg).rejected = ident, func(err error) { told[name] <- err }
		})
	}
	a, b := c.start(1), c.start(3)
	original := c.start(2, twin("original"))
	for _, m := range []*Mesh{a, b} {
		mustCall(t, original, m.self, wire.CallDetail, "I am 2")
		mustCall(t, original, m.self, wire.CallRenew, "I am 2")
	}
	addr, _ := c.dir.lookup(2)
	twice := c.start(2, twin("copy"))
	c.dir.set(2, addr)
	for _, m := range []*Mesh{original, twice} {
		m.Connect(1)
		m.Connect(3)
	}
	for range 2 {
		select {
		case err := <-told["copy"]:
			if !errors.Is(err, ErrTwin) {
				t.Fatalf("the copy was told %v", err)
			}
		case err := <-told["original"]:
			t.Fatalf("the original was turned away: %v", err)
		case <-testContext(t).Done():
			t.Fatal("nobody was turned away")
		}
	}
	closeMesh(t, twice)
	for _, m := range []*Mesh{a, b} {
		wait.Until(t, "the original connected", func() bool { return m.Connected(2) && original.Connected(m.self) })
		mustCall(t, m, 2, wire.CallDetail, "still there")
	}
	if len(told["original"]) > 0 {
		t.Errorf("the original was turned away: %v", <-told["original"])
	}
}
