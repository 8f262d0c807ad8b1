package mesh

import (
	"context"
	"testing"

	"imroute/mesh/wire"
)

func TestOnlyASuccessorIsBelieved(t *testing.T) {
	c := newCluster(t)
	notices := make(chan string, 3)
	c.start(1, configure(func(cfg *Config) {
		cfg.Succeeded = func(_ context.Context, _ wire.NodeID, notice []byte) { notices <- string(notice) }
	}))
	announce := func(m *Mesh, notice string) {
		t.Helper()
		if err := m.Announce(testContext(t), 1, []byte(notice)); err != nil {
			t.Fatal(err)
		}
	}
	original := c.start(2)
	mustCall(t, original, 1, wire.CallDetail, "I am 2")
	addr := original.Addr().String()

	clone := c.start(2)
	announce(clone, "a clone that the node's name now leads to")
	c.dir.set(2, addr)
	announce(clone, "a clone at another address")
	closeMesh(t, clone)

	closeMesh(t, original)
	successor := c.start(2, func(cfg *Config, unopened *Mesh) {
		if cfg.Bind = addr; unopened != nil {
			announce(unopened, "the successor")
		}
	})
	mustCall(t, successor, 1, wire.CallDetail, "I am 2 again")
	if len(notices) != 1 || <-notices != "the successor" {
		t.Error("a clone was believed, or the successor was not")
	}
}
