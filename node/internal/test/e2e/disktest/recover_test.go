package disktest

import (
	"os"
	"path/filepath"
	"testing"

	"imroute/node/internal/cluster"
)

// setAside leaves a stopped node as it is between giving up its copy and receiving the next one.
func (m *machine) setAside() {
	history := filepath.Join(m.cfg.Data, "history")
	must(m.t, os.Mkdir(filepath.Join(history, "damaged-1"), 0o700))
	for _, part := range []string{"raft", "state"} {
		must(m.t, os.Rename(filepath.Join(history, part), filepath.Join(history, "damaged-1", part)))
	}
}

func TestHealingNodeIsRecoveredAlone(t *testing.T) {
	long(t)
	m := found(t, 1)[0]
	for _, c := range []struct {
		spoil func()
		has   string
	}{
		{func() { m.remove("history/state/MANIFEST-*") }, "precious"},
		{func() { m.remove(logFiles); m.setAside() }, "precious"},
		{func() { m.remove("history") }, ""},
	} {
		m.stop()
		c.spoil()
		m.recoverAlone()
		m.has(c.has)
	}
	m.store("later")
	m.has("later")
}

func TestHealingNodesAreRecoveredBesideASoundOne(t *testing.T) {
	long(t)
	all := found(t, 3)
	var peers []cluster.RecoverPeer
	for _, m := range all {
		m.stop()
		peers = append(peers, cluster.RecoverPeer{Node: m.cfg.Name, Voter: true})
	}
	all[0].setAside()
	all[1].remove(logFiles)
	for _, m := range all {
		_, err := cluster.Recover(cluster.RecoverConfig{Data: m.cfg.Data, Peers: peers})
		must(t, err)
	}
	for _, m := range all {
		must(t, m.open())
	}
	all[0].store("later")
	all[2].awaitSound()
	all[1].has("precious later")
}
