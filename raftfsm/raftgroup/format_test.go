package raftgroup

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"path/filepath"
	"strings"
	"testing"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"imroute/mesh/wire"
)

func rewrite(t *testing.T, file string, change func([]byte)) {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	change(b)
	if err := os.WriteFile(file, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestNewerFolderIsRefusedWithoutAdviceToWipe(t *testing.T) {
	for name, makeNewer := range map[string]func(t *testing.T, dir string) option{
		"folder": func(t *testing.T, dir string) option {
			b, err := raftboltdb.NewBoltStore(filepath.Join(dir, boltFile))
			if err != nil {
				t.Fatal(err)
			}
			next := sealValue(keyVersion, num(folderVersion+1))
			if err := errors.Join(b.Set([]byte(keyVersion), next), b.Close()); err != nil {
				t.Fatal(err)
			}
			return func(*Config) {}
		},
		"bbolt": func(t *testing.T, dir string) option {
			rewrite(t, filepath.Join(dir, boltFile), func(b []byte) {
				meta, sum := b[pageHeader:], fnv.New64a()
				binary.NativeEndian.PutUint32(meta[4:], boltVersion+1)
				sum.Write(meta[:56])
				binary.NativeEndian.PutUint64(meta[56:], sum.Sum64())
			})
			return func(*Config) {}
		},
		"snapshot file": func(t *testing.T, dir string) option {
			rewrite(t, newestSnapshot(t, dir), func(b []byte) { copy(b, "imrsnap2") })
			return func(*Config) {}
		},
		"state in the snapshot": func(*testing.T, string) option {
			return func(c *Config) { c.FSM = &sumFSM{restoreErr: fmt.Errorf("format 9: %w", wire.ErrNewer)} }
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir, _ := history(t)
			change := makeNewer(t, dir)
			before, _ := os.ReadFile(newestSnapshot(t, dir))
			_, err := tryOpen(t, newHub(), 1, dir, change)
			if !errors.Is(err, wire.ErrNewer) || errors.Is(err, ErrDamaged) || strings.Contains(err.Error(), Advice) {
				t.Fatalf("got %v, want only the advice to start the newer version", err)
			}
			if after, _ := os.ReadFile(newestSnapshot(t, dir)); !bytes.Equal(before, after) {
				t.Error("the snapshot was changed")
			}
		})
	}
}
