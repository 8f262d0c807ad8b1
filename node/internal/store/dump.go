package store

import (
	"context"
	"io"
	"time"

	"imroute/node/internal/store/mqttstate"
)

// Dump is a checked backup of the embedded store, opened so that another store can take its rows. It is for
// one goroutine.
type Dump interface {
	Progress() DumpProgress
	// CopyTo gives every row to a Loader, and stops at the first error. It may be called once.
	CopyTo(Loader) error
	// Close deletes the files of the Dump.
	Close() error
}

// OpenDump unpacks a backup into a folder, which it replaces. The Dump fails once ctx has ended.
type OpenDump func(ctx context.Context, dir string, backup io.Reader) (Dump, error)

// DumpProgress is how far the store of a Dump had come.
type DumpProgress struct {
	Last       At
	Expired    At // see Expiry
	Pushed     At // see PushMark
	Generation uint16
	Timeline   Timeline
}

// Loader takes the rows of a Dump, and owns their byte slices. A Namespace may be a Placeholder.
type Loader interface {
	// Change gets the changes in their order. For place, see Txn.Places.
	Change(c *Change, place Seq) error
	Top(conversation Namespace, top Top) error
	Deletion(conversation Namespace, d Deletion) error
	// Member gets the membership of conversation.User.
	Member(conversation Namespace, m *Membership) error
	Span(user, group Namespace, s Span) error
	// Sender gets the highest id of a sender. The time is zero in Format2.
	Sender(sender, id uint64, sent time.Time) error
	Rule(scope string, rules []byte) error
	Timeline(Timeline) error
	MQTTStateRow(mqttstate.Row) error
	Attribute(Namespace, Attribute) error
	// Usage follows all changes. Format2 has none, so the Loader must count its messages.
	Usage(Usage) error
}
