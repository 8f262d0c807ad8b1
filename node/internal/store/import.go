package store

import (
	"crypto/sha256"
	"encoding/binary"
	"time"
)

// Retention and pushes rely on times that rise with the numbers of changes. So an imported message
// keeps the Time at which it was stored, and has its original one in its ID. That is free, because
// each such message is a sender of its own.

// ImportOf makes a message an imported one. key names it among those of its author, and sent must be
// after 1970.
func ImportOf(o Op, key string, sent time.Time) Op {
	sum := sha256.Sum256([]byte("import\x00" + o.Tenant + "\x00" + UserOf(o.From) + "\x00" + key))
	o.Kind, o.Imported = Send, true
	o.Sender, o.ID = binary.BigEndian.Uint64(sum[:])|1, uint64(sent.UnixMilli())
	return o
}

// SentAt returns the time that users see for a change.
func SentAt(c *Change) time.Time {
	if c.Imported {
		return time.UnixMilli(int64(c.ID))
	}
	return c.Time
}
