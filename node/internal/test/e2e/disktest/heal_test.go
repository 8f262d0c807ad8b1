package disktest

import (
	"runtime"
	"strings"
	"testing"
)

func TestDeletedStoreIsFetchedAgain(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("open files cannot be deleted")
	}
	t.Parallel()
	all := found(t, 3)
	all[0].remove("history")
	all[1].awaitHealth("node n1 has replaced a damaged replica")
	all[0].awaitSound()
	all[2].stop() // the new copy is needed now
	all[0].store("later")
	all[0].has("precious later")
}

func TestLostPayloadsAreFetchedAgain(t *testing.T) {
	long(t)
	all := found(t, 3)
	text := strings.Repeat("x", 200) // long enough for a blob file
	all[0].store(text)
	_, err := all[0].backup() // flushes the state
	must(t, err)
	all[0].stop()
	all[0].remove("history/state/*.blob")
	all[0].start()
	all[1].awaitHealth("node n1 has replaced a damaged replica")
	all[0].has("precious " + text)
}

func TestDamagedLogWaitsForSoundCopy(t *testing.T) {
	long(t)
	all := found(t, 3)
	sound, damaged, stale := all[0], all[1], all[2]
	stale.stop()
	sound.store("order")
	sound.stop()
	damaged.stop()
	damaged.remove("history/state") // as after a kill, only the log has the messages
	damaged.remove(logFiles)

	must(t, damaged.open())
	stale.start()
	stale.awaitHealth("node n2: its replica is damaged", "nothing is changed", "start the nodes that are down")
	sound.start()
	stale.awaitSound()
	damaged.has("precious order")
}

// The second node does not know of its damage until the first one asks.
func TestNoMajorityChangesNothing(t *testing.T) {
	long(t)
	all := found(t, 3)
	all[0].flip(logFiles, "precious")
	all[1].stop()
	all[1].flip(logFiles, "precious")
	all[1].start()
	all[2].awaitHealth("node n1: its replica is damaged", "node n2: its replica is damaged", "imctl raft recover", "MayFail:0")
	all[2].store("later")
	for _, m := range all {
		m.stop()
		if aside := m.files("history/damaged-*"); len(aside) > 0 {
			t.Errorf("%s was set aside", aside)
		}
	}
	all[2].recoverAlone()
	all[2].has("precious later")
}
