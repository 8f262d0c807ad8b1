package disktest

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"imroute/node/internal/cluster"
)

// refuses expects the only node of a cluster to stop with advice that keeps its data.
func (m *machine) refuses() {
	m.t.Helper()
	must(m.t, mentions(m.fails(), "keep a copy of the data folder", "Damaged disks"))
}

func TestOnlyLogIsSalvaged(t *testing.T) {
	long(t)
	m := found(t, 1)[0]
	m.store("second")
	m.store("third")
	m.stop()
	m.remove("history/state") // as after a kill
	m.flip(logFiles, "second")
	m.refuses()
	m.recoverAlone()
	m.store("later")
	m.has("precious later")

	m.stop() // now the state has everything
	m.remove(logFiles)
	m.refuses()
	m.recoverAlone()
	m.has("precious later")
	m.add("n2")
	m.add("n3")
	m.awaitSound()
}

func TestOnlyStateIsRebuiltFromWholeLog(t *testing.T) {
	long(t)
	m := found(t, 1)[0]
	m.stop()
	m.remove("history/state")
	m.start()
	m.has("precious")
}

func TestDamagedTimingsAreRestored(t *testing.T) {
	long(t)
	m := found(t, 1)[0]
	m.stop()
	m.remove(copiesFile)
	const file = "secrets/timings"
	sound, err := os.ReadFile(filepath.Join(m.cfg.Data, file))
	must(t, err)
	for _, damaged := range []string{string(sound[:20]), strings.Replace(string(sound), "lease", "leasd", 1)} {
		m.write(file, damaged)
		must(t, mentions(m.open(), "timings", "restore the file from a copy"))
	}
	m.write(file, string(sound))
	m.start()
	m.has("precious")
}

func TestCAKeyIsCopiedToVoter(t *testing.T) {
	long(t)
	m := found(t, 1)[0]
	m.stop()
	const file = "identity/ca.key"
	key, err := os.ReadFile(filepath.Join(m.cfg.Data, file))
	must(t, err)
	m.remove(file)
	m.start() // a voter of a cluster in which nobody has the key
	m.stop()
	m.write(file, string(key))
	m.start()
	m.add("n2").has("precious")
}

func TestStoreMovesToNewCluster(t *testing.T) {
	long(t)
	old := found(t, 1)[0]
	old.store("order")
	old.stop()
	old.remove(copiesFile)
	for _, file := range []string{"identity/node.crt", "raft/raft.db", "node.json"} {
		old.remove(file)
		old.refuses() // although it is told to found a cluster
	}
	m := found(t, 1)[0]
	m.stop()
	m.remove("history")
	must(t, os.CopyFS(filepath.Join(m.cfg.Data, "history"), os.DirFS(filepath.Join(old.cfg.Data, "history"))))
	m.recoverAlone()
	m.store("later")
	m.has("precious order later")
}

func TestOnlyNodeKeepsItsData(t *testing.T) {
	long(t)
	m := found(t, 1)[0]
	m.stop()
	older := filepath.Join(t.TempDir(), "older")
	must(t, os.CopyFS(older, os.DirFS(m.cfg.Data)))

	m.remove(copiesFile)
	m.flip("members.json", "name")
	must(t, mentions(m.open(), "delete it", "its own, if it is the only one"))
	m.remove("members.json")
	m.cfg.Bootstrap, m.cfg.Join = false, []string{m.cfg.Mesh.Bind}
	m.start()
	m.has("precious")
	m.stop()

	m.cfg.Data = older
	must(t, os.WriteFile(filepath.Join(older, "mark-100000"), nil, 0o600)) // as if copied over a newer folder
	must(t, mentions(m.open(), "raft recover continues with the copy"))
	m.recoverAlone()
	m.has("precious")
}

func TestBackupNamesDamagedNode(t *testing.T) {
	t.Parallel()
	m := found(t, 1)[0]
	backup, err := m.backup()
	must(t, err)
	m.flip(stateFiles, "eciou") // compression may hide the ends of the word
	_, err = m.backup()
	if mentions(err, "node n1") != nil { // a read has met the damage first
		must(t, mentions(m.ends(), "imctl cluster restore"))
	}

	m = newMachine(t)
	m.start()
	must(t, m.api.Restore(t.Context(), bytes.NewReader(backup), int64(len(backup)), false))
	m.has("precious")
}

func TestDeletedRoutingLogStopsNode(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("open files cannot be deleted")
	}
	t.Parallel()
	m := found(t, 1)[0]
	m.remove("raft")
	why := m.ends()
	must(t, mentions(why, "deleted while the node ran"))
	if errors.Is(why, cluster.ErrDisk) {
		t.Error("the only voter expects to be opened again")
	}
}
