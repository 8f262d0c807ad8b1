package disktest

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/base/system"
	"imroute/node/internal/cluster"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/wait"
)

// awaitRefusal repeats a command with a short time-out until it is refused for a cause. It must never succeed.
func (m *machine) awaitRefusal(command func(context.Context, string) (admin.Node, error), node string, words ...string) {
	m.t.Helper()
	wait.For(m.t, "the refusal", func() error {
		ctx, cancel := context.WithTimeout(m.t.Context(), 2*time.Second)
		defer cancel()
		_, err := command(ctx, node)
		if err == nil {
			m.t.Fatalf("the command for %s was accepted", node)
		}
		return mentions(err, words...)
	})
}

// foundWithTwoCopies starts three voters, of which the last one cannot open a copy of the store.
func foundWithTwoCopies(t *testing.T) (n1, n2, n3 *machine) {
	n1 = newMachine(t)
	n1.start()
	n2, n3 = n1.add("n2"), n1.add("n3")
	n3.write("history", "")
	n1.awaitHealth("MayFail:1")
	n1.store("first")
	n2.awaitVote()
	return n1, n2, n3
}

func TestNeededCopyIsKept(t *testing.T) {
	long(t)
	n1, n2, n3 := foundWithTwoCopies(t)

	const cause = "node n3 could not take over: it has not opened the store"
	n2.awaitRefusal(n2.api.Leave, "n1", "n1 is needed by the cluster", cause)
	n2.awaitRefusal(n2.api.Demote, "n1", "n1 is needed by the cluster", cause)
	_, err := n2.api.ForceDemote(t.Context(), "n1")
	must(t, err)
	_, err = n2.api.Leave(t.Context(), "n1") // it has no vote, and waits until its copy is not needed
	must(t, err)
	wait.For(t, "the drain", func() error {
		o, err := n2.api.Overview(t.Context())
		if err != nil {
			return err
		}
		return mentions(o.Nodes[0], "draining", "no majority of healthy replicas")
	})
	n2.store("second")

	must(t, os.Remove(filepath.Join(n3.cfg.Data, "history")))
	must(t, n1.ends())
	n2.store("third")
	n3.has("first second third")
}

func TestForcedLeaveTakesANeededCopy(t *testing.T) {
	long(t)
	n1, n2, _ := foundWithTwoCopies(t)
	n2.awaitRefusal(n2.api.Leave, "n1", "n1 is needed by the cluster", "--force")
	_, err := n2.api.ForceLeave(t.Context(), "n1")
	must(t, err)
	must(t, n1.ends())
	wait.Until(t, "two members", func() bool {
		o, err := n2.api.Overview(t.Context())
		return err == nil && len(o.Nodes) == 2
	})
}

func TestForcedLeaveOfASpareNodeKeepsTheStore(t *testing.T) {
	long(t)
	all := found(t, 3)
	_, err := all[1].api.ForceLeave(t.Context(), "n1")
	must(t, err)
	must(t, all[0].ends())
	all[1].store("later")
	all[2].has("precious later")
}

func TestForcedLeaveOfTheOnlyVoterHandsTheStoreOver(t *testing.T) {
	long(t)
	n1 := found(t, 1)[0]
	n2 := n1.add("n2")
	_, err := n2.api.ForceLeave(t.Context(), "n1")
	must(t, err)
	must(t, n1.ends())
	n2.store("later")
	n2.has("precious later")
}

// The node can be spared when the command is given. Only then does its successor turn out to get no copy.
func TestForceOutlastsALaterFault(t *testing.T) {
	long(t)
	n1 := found(t, 1)[0]
	n2 := n1.add("n2")
	n2.write("history", "")
	_, err := n2.api.ForceLeave(t.Context(), "n1")
	must(t, err)
	must(t, n1.ends())
	if len(n1.files("left.txt")) == 0 {
		t.Error("n1 has not left")
	}
}

func TestNodeWithoutAWorkingCopyLeaves(t *testing.T) {
	long(t)
	all := found(t, 3)
	n1, n3 := all[0], all[2]
	n3.stop()
	n3.remove("history/raft")
	n3.cfg.MinFreeDisk, n3.cfg.Host = 64<<20, &system.Host{FreeDisk: func() (uint64, error) { return 200 << 20, nil }}
	n3.start()
	n1.awaitHealth("n3: its replica is damaged", "free some")
	n1.add("n4")
	_, err := n1.api.Leave(t.Context(), "n3")
	must(t, err)
	n1.awaitHealth("Health:ok", "MayFail:1", "NodesUp:3")
}

func TestNodeThatMayNotStartAgainIsNotRestarted(t *testing.T) {
	long(t)
	m := found(t, 1)[0]
	m.node.Done() // as imctl does
	m.ruin("node.json")
	m.awaitRefusal(m.api.Restart, "n1", "may not start again", "node.json")
	_, _ = m.api.ForceRestart(t.Context(), "n1") // the node may stop before it answers
	must(t, mentions(m.ends(), cluster.ErrRestart.Error()))
}

func TestOnlyNodeWithDatabaseIsNeeded(t *testing.T) {
	long(t)
	db := pgrig.Start(t)
	db.AddPoorUser()
	n1 := newMachine(t)
	n1.cfg.Store = db.URL("poor")
	n1.start()
	network := db.Network()
	for _, name := range []string{"n2", "n3"} {
		token, err := n1.api.CreateToken(t.Context(), admin.JoinTokenRequest{})
		must(t, err)
		m := newMachine(t)
		m.cfg.Name, m.cfg.Bootstrap, m.cfg.Store = name, false, network.URL("poor")
		m.cfg.Join, m.cfg.Token = []string{n1.node.Addrs().Mesh}, token.Token
		m.start()
	}
	n1.awaitHealth("MayFail:1")

	network.Silence(true)
	n1.awaitHealth("MayFail:0", "node n2 cannot store", "node n3 cannot store")
	n1.awaitRefusal(n1.api.Leave, "n1", "no voter that can use the database")
	network.Silence(false)
	n1.awaitHealth("MayFail:1")
}
