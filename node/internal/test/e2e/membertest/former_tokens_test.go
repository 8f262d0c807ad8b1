package membertest

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/datadir"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
)

func TestTokensOutliveTheirNode(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		secure := func(cfg *node.Config) { cfg.Dev = false }
		n1 := c.Found("n1", secure)
		signAndLeave := func(name string) string {
			n := c.Join(name, n1, secure)
			signed, err := n.Parts().ClientToken(c.Ctx, wire.ClientID{ID: "ann"}, 8760*time.Hour, auth.Lists{})
			c.Must(err)
			c.Until(name+" may leave", func() error { _, err := n1.Parts().LeaveNode(c.Ctx, name, false); return err })
			c.AwaitLeft(n)
			if n.Parts().Dir.HasSecret(datadir.ClientKey) {
				t.Errorf("%s has kept its private key", name)
			}
			return signed.Token
		}
		logsIn := func(at *node.Node, token string, want bool) {
			t.Helper()
			cfg, ann := testcluster.DialConfig("ann", at)
			cfg.Token = token
			err := c.TryDial(cfg, ann)
			if e, ok := errors.AsType[*wire.Error](err); want != (err == nil) || err != nil && (!ok || e.Code != wire.BadToken) {
				t.Fatalf("the login gets %v; it should succeed: %t", err, want)
			}
			if err == nil {
				ann.HangUp()
			}
		}
		kept, revoked := signAndLeave("n2"), signAndLeave("n3")
		logsIn(n1, kept, true)
		logsIn(n1, revoked, true)
		c.Must(n1.Parts().RemoveNode(c.Ctx, "n3", false))
		logsIn(n1, revoked, false)
		if err := n1.Parts().RemoveNode(c.Ctx, "n3", false); !admin.IsNotFound(err) {
			t.Errorf("the second removal gets %v", err)
		}

		backup := c.Backup(n1)
		c.StopAll()
		n1 = c.Found("restored", secure)
		c.Must(n1.Parts().Restore(c.Ctx, bytes.NewReader(backup), false))
		logsIn(n1, kept, true)
		logsIn(n1, revoked, false)
		c.Must(n1.Parts().Rotate(c.Ctx, admin.SecretClientKey))
		logsIn(n1, kept, false)
	})
}

func TestExpiredKeysOfFormerNodesAreDropped(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n, now := c.Found("n1"), time.Now()
		_, err := n.Parts().Quorum.Propose(c.Ctx, raftfsm.FormerKeyCommands([]raftfsm.FormerKey{
			{Node: 1, Name: "expired", SignedUntil: now.Unix() - 1},
			{Node: 2, Name: "valid", SignedUntil: now.Unix() + 3600},
			{Node: 3, Name: "upgraded", SignedUntil: raftfsm.Unrecorded},
		})[0])
		c.Must(err)
		c.Until("the leader has dated one key, and dropped one", func() error {
			keys := n.Parts().Table.FormerKeys()
			if len(keys) != 2 || keys[1].Name != "valid" || time.Unix(keys[0].SignedUntil, 0).Sub(now).Round(time.Hour) != admin.MaxTokenTTL {
				return fmt.Errorf("the keys are %v", keys)
			}
			return nil
		})
	})
}
