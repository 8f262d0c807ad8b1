package cluster

import (
	"bytes"
	"context"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/identity"
	"imroute/node/datadir"
	"imroute/node/internal/cluster/discover"
	"imroute/raftfsm"
)

const formerSecret, nextSecret = "correct horse battery", "another horse battery"

func keyOf(t *testing.T, cluster, secret string) *discover.Key {
	t.Helper()
	key, err := discover.NewKey(cluster, secret)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// restarted returns a member whose folder has the stored key, and its log.
func restarted(t *testing.T, stored *discover.Key, given Discover) (*Member, *bytes.Buffer) {
	t.Helper()
	dir, log := folder(t), &bytes.Buffer{}
	if err := dir.SetSecret(datadir.Discovery, stored.Marshal()); err != nil {
		t.Fatal(err)
	}
	self := &Self{cfg: Config{Dir: dir, Discover: given, Log: slog.New(slog.NewTextHandler(log, nil))}}
	return &Member{self: self, Table: raftfsm.NewFSM(raftfsm.FSMConfig{})}, log
}

// Argon2 shows in the allocations: it needs 64 MiB.
func TestRestartDerivesNoKey(t *testing.T) {
	stored := keyOf(t, "office", formerSecret)
	keyOf(t, "office", nextSecret) // NewKey remembers only its last result
	for _, mode := range []string{DiscoverLAN, DiscoverJoin, ""} {
		m, _ := restarted(t, stored, Discover{Mode: mode, Cluster: "office", Secret: formerSecret})
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := m.self.loadDiscovery()
		runtime.ReadMemStats(&after)
		if mib := (after.TotalAlloc - before.TotalAlloc) >> 20; err != nil || mib >= 32 || !stored.Equal(m.self.lan.key) {
			t.Errorf("mode %q: allocated %d MiB, %v", mode, mib, err)
		}
	}
}

func TestRestartUsesTheGivenSecret(t *testing.T) {
	stored := keyOf(t, "office", formerSecret)
	for _, c := range []struct{ name, cluster, secret string }{
		{"unchanged", "office", formerSecret}, {"new secret", "office", nextSecret}, {"new name", "shop", formerSecret},
	} {
		t.Run(c.name, func(t *testing.T) {
			given := keyOf(t, c.cluster, c.secret)
			changed := !given.Equal(stored)
			m, log := restarted(t, stored, Discover{Mode: DiscoverLAN, Cluster: c.cluster, Secret: c.secret})
			if err := m.self.loadDiscovery(); err != nil {
				t.Fatal(err)
			}
			admits := func(key *discover.Key) bool {
				id, secret := key.Token()
				_, err := m.checkJoinToken(identity.Token{ID: id, Secret: secret})
				return err == nil
			}
			if !admits(given) || changed && admits(stored) || !bytes.Equal(slices.Collect(m.self.GuestKeys)[0], given.Guests()) || !given.Equal(m.self.NewestKey()) {
				t.Error("before the check, joiners or guests need another secret than the given one")
			}

			stopped, stop := context.WithCancel(t.Context())
			stop()
			m.checkSecret(stopped)
			if kept, err := m.self.cfg.Dir.Secret(datadir.Discovery); err != nil || !bytes.Equal(bytes.TrimSpace(kept), bytes.TrimSpace(given.Marshal())) {
				t.Errorf("the folder does not have the given key: %v", err)
			}
			if warned := strings.Contains(log.String(), "the new one holds from now on"); warned != changed {
				t.Errorf("changed: %v, log: %s", changed, log)
			}
		})
	}
}

func TestRestartRefusesFaultySecrets(t *testing.T) {
	stored := keyOf(t, "office", formerSecret)
	for want, given := range map[string]Discover{
		"belong together": {Mode: DiscoverLAN, Cluster: "office"},
		"give both":       {Secret: formerSecret},
		"at least 16":     {Cluster: "office", Secret: "short"},
	} {
		m, _ := restarted(t, stored, given)
		if err := m.self.loadDiscovery(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
