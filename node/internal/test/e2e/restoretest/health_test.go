package restoretest

import (
	"fmt"
	"strings"
	"testing"

	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/ports"
)

func (c *cluster) awaitHealth(words ...string) {
	c.t.Helper()
	c.Until("the health", func() error {
		st, err := c.Admin.ClusterStatus(c.t.Context())
		for _, word := range words {
			if text := fmt.Sprintf("%+v", st); err == nil && !strings.Contains(text, word) {
				err = fmt.Errorf("no %q in %s", word, text)
			}
		}
		return err
	})
}

func TestHealthNamesRestores(t *testing.T) {
	t.Parallel()
	backup, data := lostCluster(t), t.TempDir()
	sameFolder := func(cfg *node.Config) {
		cfg.Data, cfg.RestoreHints = data, func() []string { return []string{"a newer one"} }
	}
	c := start(t, "", sameFolder, from(backup))
	c.awaitHealth("Health:ok", "min old", "a newer one", "still has --restore-from")
	c.lose()
	start(t, "", sameFolder, from(backup)).awaitHealth("Health:ok", "min old", "a newer one", "restored nothing at this start")

	running := start(t, "")
	running.check(running.restore(backup, false))
	running.awaitHealth("node n1 restored the backup")
}

func TestFounderThatRestoresBesideItsCluster(t *testing.T) {
	t.Parallel()
	addr := ports.Free(t)
	foundersAddress := func(cfg *node.Config) {
		if cfg.Name == "n1" {
			cfg.Mesh.Bind = addr
		}
	}
	first := &cluster{testcluster.New(t), t}
	n1, n2, _ := first.Three(foundersAddress)
	first.AwaitRedundancy(t)
	backup := first.backup()
	first.Stop(n1)
	first.Admin = first.API(n2)

	rehearsal, second := start(t, "", from(backup)), start(t, "", foundersAddress, from(backup))
	second.awaitHealth("Health:degraded", n2.ClusterID(), "start it with --join")
	rehearsal.awaitHealth("Health:ok")

	second.lose()
	first.awaitHealth("node n1 is down")
	first.ReplaceDir("n1")
	first.Join("n1", n2, foundersAddress)
	first.awaitHealth("Health:ok", "MayFail:1")
}
