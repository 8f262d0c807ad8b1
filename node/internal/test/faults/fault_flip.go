package faults

import (
	"bytes"
	"testing"
	"time"

	"go.etcd.io/bbolt"
)

// flipLog flips one bit of the last entry in a node's Raft log. Most of the file is unused, and
// a flip there would do no harm, so flipLog searches for the entry by its content. Old copies of
// the database page may contain the entry too; flipLog changes all copies.
func flipLog(t testing.TB, n *Node) {
	t.Helper()
	file := n.raftFile(t, "raft.db")
	db, err := bbolt.Open(file, 0o600, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	var entry []byte
	err = db.View(func(tx *bbolt.Tx) error {
		_, v := tx.Bucket([]byte("logs")).Cursor().Last()
		entry = bytes.Clone(v)
		return nil
	})
	if err == nil {
		err = db.Close()
	}
	if err != nil || len(entry) == 0 {
		t.Fatalf("%s has no last entry: %v", file, err)
	}
	// The entry starts with its time of appending. The checksum does not cover this time,
	// because it decides nothing.
	const notJudged = 40
	// It ends with the field Type. A command has the default there, so a flip in that name changes nothing.
	const typeField = 6
	bit := notJudged*8 + n.c.flip((len(entry)-notJudged-typeField)*8)
	places := 0
	spoil(t, file, func(b []byte) []byte {
		for from := 0; ; places++ {
			i := bytes.Index(b[from:], entry)
			if i < 0 {
				return b
			}
			b[from+i+bit/8] ^= 1 << (bit % 8)
			from += i + len(entry)
		}
	})
	if places == 0 {
		t.Fatal("the last entry was not found in the file")
	}
	t.Logf("bit %d of the last entry (%d bytes) is flipped", bit, len(entry))
}
