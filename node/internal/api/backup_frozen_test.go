package api

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// TestFrozenBackupHead reads the backups that releases have written. Package store compares
// their conversations.
func TestFrozenBackupHead(t *testing.T) {
	files, _ := filepath.Glob("../../../testdata/formats/*/conversations/backup")
	if len(files) == 0 {
		t.Fatal("no samples")
	}
	for _, file := range files {
		backup, _ := os.ReadFile(file)
		key, _ := os.ReadFile(filepath.Join(filepath.Dir(file), "api-key"))
		rest := bytes.NewReader(backup)
		h, err := readHead(rest)
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		if h.Cluster == 0 || h.Generation < 100 || h.FeatureLevel < raftfsm.BackupFeatureLevel || len(h.LoginKeys) == 0 || h.Conversations != int64(rest.Len()) {
			t.Errorf("%s: the head is %+v, and %d bytes follow", file, h, rest.Len())
		}
		if s := h.Settings; s.Duplicate != raftfsm.DuplicateReject || !s.OnePerClass || s.Voters != 3 || len(s.History) != 1 {
			t.Errorf("%s: settings %+v", file, s)
		}
		if want := []raftfsm.Ban{{Client: wire.ClientID{Tenant: "acme", ID: "mallory"}, Reason: "spam"}}; !slices.Equal(h.Bans, want) {
			t.Errorf("%s: bans %+v", file, h.Bans)
		}
		if len(h.APIKeys) != 1 {
			t.Fatalf("%s: keys %+v", file, h.APIKeys)
		}
		parts := strings.SplitN(strings.TrimSpace(string(key)), "-", 3) // version, id, secret
		k, hash := h.APIKeys[0], sha256.Sum256([]byte(parts[2]))
		if !bytes.Equal(k.Hash, hash[:]) || k.ID != parts[1] || k.Name != "shop" ||
			k.Tenant != "acme" || !k.OneTenant || k.Scopes != wire.ScopeSend|wire.ScopeHistory {
			t.Errorf("%s: key %+v", file, k)
		}
	}
}

// The sample is an automatic backup of a cluster with PostgreSQL, so it has only a head.
func TestFrozenBackupWithTime(t *testing.T) {
	backup, err := os.ReadFile("../../../testdata/formats/7/backup-time/head")
	if err != nil {
		t.Fatal(err)
	}
	made := time.Date(2026, 12, 29, 16, 48, 3, 0, time.UTC)
	want := BackupInfo{Cluster: "040377741f220818", Made: made, FeatureLevel: 12, Database: true, LacksMessages: true}
	if got, err := CheckBackup(bytes.NewReader(backup)); err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestFrozenBackupWithFormerKeys(t *testing.T) {
	want := []raftfsm.FormerKey{{Node: 3, Name: "n3", Key: wire.Key{3}, SignedUntil: 7}}
	head, _ := os.ReadFile("../../../testdata/formats/9/former-keys/backup-head")
	if h, err := readHead(bytes.NewReader(head)); err != nil || !slices.Equal(h.FormerKeys, want) {
		t.Errorf("got %+v, %v", h, err)
	}
}

var freezeIDKinds = flag.Bool("freeze-id-kinds", false, "write the sample of TestFrozenBackupWithKinds")

func TestFrozenBackupWithKinds(t *testing.T) {
	const path = "../../../testdata/formats/11/kinds/backup-head"
	want := raftfsm.IDKinds{{Prefix: "device-", Audience: raftfsm.Private, SelfHeld: true}, {Prefix: "room-", Audience: raftfsm.Public, Inherited: true}}
	if *freezeIDKinds {
		head, err := (&backupHead{Cluster: 1, FeatureLevel: raftfsm.ProgramFeatureLevel, IDKinds: want}).encode()
		if err = cmp.Or(err, os.WriteFile(path, head, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	head, _ := os.ReadFile(path)
	if h, err := readHead(bytes.NewReader(head)); err != nil || !slices.Equal(h.IDKinds, want) {
		t.Errorf("got %+v, %v", h, err)
	}
}
