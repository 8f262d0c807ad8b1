package disktest

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"imroute/node/admin"
	"imroute/testdata/kit/wait"
)

// replace removes a stopped node, and lets it join with a new folder.
func (m *machine) replace(old *machine) *machine {
	wait.For(m.t, "the removal", func() error {
		err := m.api.Remove(m.t.Context(), old.cfg.Name, false)
		if refusal, ok := errors.AsType[*admin.Error](err); ok && refusal.Status == admin.StatusNotFound {
			return nil // an earlier try has succeeded
		}
		return err
	})
	joined := m.add(old.cfg.Name)
	joined.awaitVote()
	m.awaitSound()
	return joined
}

// ruin damages a file so that its node cannot restore it.
func (m *machine) ruin(file string) {
	wait.For(m.t, "a folder in the way", func() error { // the node may be writing that file
		return os.MkdirAll(filepath.Join(m.cfg.Data, file+".tmp", "in the way"), 0o700)
	})
	m.remove(file)
}

func TestNodeThatDoesNotStartJoinsAgain(t *testing.T) {
	long(t)
	all := found(t, 3)
	m := all[2]
	for _, spoil := range []func(){
		func() { m.remove("identity/node.crt"); m.remove(copiesFile) },
		func() { m.write("mark-100000", "") }, // as if an older folder was copied over it
	} {
		m.stop()
		spoil()
		must(t, mentions(m.open(), "let it join again"))
		m = all[0].replace(m)
		m.has("precious")
	}
}

func TestNodeThatMayNotStartAgainIsReplaced(t *testing.T) {
	long(t)
	old := found(t, 1)[0]
	old.ruin("identity/node.crt")
	old.awaitHealth("node n1 may not start again", "add a new node, and let this one leave")
	_, err := old.backup()
	must(t, err)
	m := old.add("n2")
	_, err = m.api.Leave(t.Context(), "n1")
	must(t, err)
	m.store("later")
	m.has("precious later")
	m.awaitSound()
}

func TestMovedFolderIsPutBack(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("open folders cannot be moved")
	}
	long(t)
	m := found(t, 1)[0]
	elsewhere := filepath.Join(t.TempDir(), "moved")
	must(t, os.Rename(m.cfg.Data, elsewhere))
	must(t, mentions(m.ends(), "put it back"))
	must(t, os.Rename(elsewhere, m.cfg.Data))
	m.start()
	m.has("precious")
}

func TestDamagedNoteOfLeavingIsDeleted(t *testing.T) {
	long(t)
	m := found(t, 1)[0]
	m.stop()
	m.write("leaving.json", "{")
	must(t, mentions(m.fails(), "leaving.json", "delete it"))
	m.remove("leaving.json")
	m.start()
	m.has("precious")
}

func TestRestartEndsPassingDamage(t *testing.T) {
	long(t)
	m := found(t, 1)[0]
	m.flip(logFiles, "precious")
	m.awaitHealth("node n1: its replica is damaged")
	m.flip(logFiles, "qrecious")
	_, err := m.backup()
	must(t, err)
	m.stop()
	m.start()
	m.awaitSound()
	m.has("precious")
}

// Until the promotions, the loss of the founder stops the cluster.
func TestThreeNodesAreHealthyOnlyAsVoters(t *testing.T) {
	long(t)
	first := found(t, 1)[0]
	first.add("n2")
	first.add("n3")
	wait.For(t, "three voters", func() error {
		st, err := first.api.ClusterStatus(t.Context())
		if st.Health == admin.HealthOK && st.NodesUp == 3 && st.Voters < 3 {
			t.Fatalf("healthy with %d voters", st.Voters)
		}
		return errors.Join(err, mentions(st, "MayFail:1"))
	})
}
