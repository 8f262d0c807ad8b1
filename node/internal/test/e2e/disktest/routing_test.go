package disktest

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/testdata/kit/wait"
)

func (m *machine) snapshot() {
	wait.For(m.t, "a snapshot", func() error {
		_, err := m.api.TakeSnapshot(m.t.Context())
		return err
	})
}

func (m *machine) read(file string) []byte {
	b, _ := os.ReadFile(filepath.Join(m.cfg.Data, file)) // nil if it is missing
	return b
}

func TestDamagedRoutingLogIsFetchedAgain(t *testing.T) {
	long(t)
	all := found(t, 3)
	for i, spoil := range []func(*machine){
		func(m *machine) { m.remove("raft") },
		func(m *machine) { m.flip("raft/snapshots/*.snap", "127.0.0.1") },
		func(m *machine) { // the table is half loaded by then; unused pages may have the entry too
			m.write("raft/raft.db", strings.ReplaceAll(string(m.read("raft/raft.db")), "after the snapshot", "After the snapshot"))
		},
	} {
		m := all[i]
		m.snapshot()
		reason := "after the snapshot of " + m.cfg.Name
		_, err := m.api.Ban(t.Context(), wire.ClientID{ID: "mallory"}, 0, reason)
		must(t, err)
		wait.Until(t, "the entry", func() bool { return bytes.Contains(m.read("raft/raft.db"), []byte(reason)) })
		m.stop()
		spoil(m)
		m.start()
		m.awaitHealth("Health:ok", "MayFail:1")
		if len(m.files("raft.damaged")) == 0 {
			t.Errorf("damage %d: the log was not set aside", i)
		}
	}
	all[0].stop() // the last new log is needed now
	all[2].store("later")
	all[2].has("precious later")
}

func TestRoutingLogStaysWithoutAMajority(t *testing.T) {
	long(t)
	all := found(t, 3)
	for _, m := range all {
		m.stop()
	}
	damaged := all[1]
	damaged.write("raft/raft.db", "not a log")
	must(t, all[0].open())
	damaged.cfg.JoinWait = time.Second
	must(t, mentions(damaged.open(), "start those that are down", "damaged"))
	if len(damaged.files("raft.damaged")) > 0 {
		t.Fatal("the log was set aside")
	}
	must(t, all[2].open())
	damaged.cfg.JoinWait = wait.Patience
	damaged.start()
	damaged.awaitSound()
}

func TestRunningNodeRestoresItsSmallFiles(t *testing.T) {
	t.Parallel()
	m := found(t, 1)[0]
	m.flip("identity/ca.key", "MIG")
	m.flip("secrets/timings", "0")
	for _, file := range []string{"node.json", "boot.json", "members.json", "identity/node.*", "identity/*.crt", "secrets/client.key", "secrets/dev-mode"} {
		m.remove(file)
	}
	m.write("secrets/admin.token", "")
	m.stop()
	m.start()
	m.add("n2").has("precious")
}

func TestStoppedNodeRestoresItsSmallFiles(t *testing.T) {
	long(t)
	m := found(t, 1)[0]
	wait.For(t, "the last change of node.json", func() error { return mentions(string(m.read("node.json")), `"version":3`) })
	m.stop()
	m.recoverAlone() // for recovered.json
	flip := func(file string) {
		b := m.read(file)
		b[len(b)/2] ^= 0x80
		m.write(file, string(b))
	}
	fixed := []string{
		"node.json", "recovered.json", "identity/node.key", "identity/node.crt", "identity/ca.crt", "identity/joined.crt",
		"secrets/admin.token", "secrets/client.key", "secrets/timings",
	}
	for _, spoil := range []func(string){flip, m.remove, func(file string) { m.write(file, "") }} {
		m.stop()
		sound := map[string][]byte{}
		for _, file := range fixed {
			sound[file] = m.read(file)
			spoil(file)
		}
		spoil("boot.json")
		spoil("members.json")
		m.start()
		for file, want := range sound {
			if got := m.read(file); !bytes.Equal(got, want) {
				t.Errorf("%s is %q, want %q", file, got, want)
			}
		}
	}
	m.stop()
	timings := m.read("secrets/timings")
	m.flip("secrets/timings", "0") // they may still fit each other
	const own = "an operator's token\n"
	m.write("secrets/admin.token", own)
	m.start()
	if !bytes.Equal(m.read("secrets/timings"), timings) || string(m.read("secrets/admin.token")) != own {
		t.Errorf("the timings are %s, and the token is %s", m.read("secrets/timings"), m.read("secrets/admin.token"))
	}
	m.add("n2").has("precious")
}

func TestDamagedCAKeyIsFetchedAgain(t *testing.T) {
	long(t)
	all := found(t, 3)
	const file = "identity/ca.key"
	sound := all[0].read(file)
	hasKey := func(m *machine) {
		wait.Until(t, "the CA key at "+m.cfg.Name, func() bool { return bytes.Equal(m.read(file), sound) })
	}
	hasKey(all[1])
	all[0].stop()
	all[0].flip(file, "MIG")
	all[0].start()
	hasKey(all[0])
}

func TestSurvivorOfTwoGetsNewCA(t *testing.T) {
	long(t)
	founder := found(t, 1)[0]
	survivor := founder.add("n2")
	founder.stop()
	survivor.stop()
	survivor.recoverAlone()
	must(t, errors.Join(survivor.api.Rotate(t.Context(), admin.SecretCA), survivor.api.Remove(t.Context(), "n1", false)))
	wait.Until(t, "one CA", func() bool {
		trusted := survivor.read("identity/ca.crt")
		return bytes.Count(trusted, []byte("BEGIN")) == 1 && !bytes.Equal(trusted, founder.read("identity/ca.crt"))
	})
	survivor.add("n3").store("later")
	survivor.has("later")
}
