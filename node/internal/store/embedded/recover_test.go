package embedded

import (
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/raftfsm/raftgroup"
)

// The other survivor may have no copy, so the one that is set aside may be the last.
func TestRecoveryKeepsWhatIsSetAside(t *testing.T) {
	for name, spoil := range map[string]func(dir string) error{
		"by the recovery": func(dir string) error { return os.RemoveAll(filepath.Join(dir, logDir)) },
		"before it": func(dir string) error {
			_, err := moveAside(dir, asidePrefix, logDir, stateDir)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			g, storeBatch := loneGroup(t, nil)
			storeBatch()
			dir, stored, log := filepath.Dir(g.machine.Dir), g.Last(), slog.New(slog.DiscardHandler)
			succeed(t, g.Close())
			succeed(t, spoil(dir))
			cfg := GroupConfig{Dir: dir, WasMember: true, Raft: raftgroup.Config{Local: 1, Logger: log}}
			two := []wire.NodeID{1, 2}
			succeed(t, Recover(cfg, two))
			succeed(t, Recover(cfg, two)) // as after an interruption

			voter := store.Copy{Votes: true}
			h := (&fakeNode{voters: two, surveyed: []store.Copy{voter, voter}}).driver(t, 1, 0)
			h.Dir = dir
			h.soundSince = -asideLasts
			h.tidyAside(t.Context())
			if !h.replaced.Load() {
				t.Error("nothing keeps the nodes from founding an empty store")
			}

			succeed(t, Recover(cfg, two[:1]))
			l, err := net.Listen("tcp", "127.0.0.1:0")
			succeed(t, err)
			cfg.Raft.Layer, cfg.Raft.Fatal = noPeers{l}, func(error) {}
			g, err = OpenGroup(cfg)
			succeed(t, err)
			defer g.Close()
			if got := g.Last(); got < stored {
				t.Errorf("recovered alone, the copy ends at %d, and it had %d", got, stored)
			}
		})
	}
}
