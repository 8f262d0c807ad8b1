package filter

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"unicode"
	"unicode/utf8"
	"unsafe"

	"imroute/mesh/wire"
)

// The names of rows are stored, and all nodes must compute the same ones. So nothing in this file
// may change its results.

// The longest parts of a row's name that are kept as text. Together they fill wire.MaxTopicName.
const (
	maxFilterName = 189
	maxShareName  = wire.MaxTopicName - maxFilterName - len(wire.BeforeShare) - len(storedMark)
)

// storedMark ends the name of a share's second row. See Stored.
const storedMark = "*"

// Stored returns the name of a share's second row. It has the members that get most messages from
// the store, so a publisher can tell from the table whether a share has any others.
func Stored(share string) string { return share + storedMark }

// CutStored returns the name of a share's first row, and whether name is that of its second one.
func CutStored(name string) (share string, stored bool) { return strings.CutSuffix(name, storedMark) }

// hashed begins a hash. No filter and no share has anything after a #.
const hashed = "#"

// IsGroup reports whether a topic and the group of that name are the same. Otherwise they have
// nothing to do with each other.
func IsGroup(name string) bool {
	if name == "" || len(name) > wire.MaxTopicName || name[0] == '$' {
		return false
	}
	for i := range len(name) { // every publish asks, and most names are ASCII
		switch c := name[i]; {
		case c >= utf8.RuneSelf:
			return !strings.ContainsAny(name, "+#") && plain(name)
		case c < ' ', c == unicode.MaxASCII, c == '*', c == '+', c == '#':
			return false
		}
	}
	return true
}

// plain reports whether s has only characters that the name of a group may have.
func plain(s string) bool {
	for _, c := range s {
		if c == '*' || unicode.IsControl(c) {
			return false
		}
	}
	return utf8.ValidString(s)
}

// Row returns the topic of the routing table that stands for a subscription. A filter with
// wildcards must have at most MaxLevels levels.
func Row(tenant, subscription string) wire.Topic {
	share, filter := Split(subscription)
	if share == "" && IsGroup(filter) {
		return wire.Topic{Tenant: tenant, Kind: wire.TopicGroup, Name: strings.Clone(filter)}
	}
	name := append([]byte(ShapeOf(filter)), wire.AfterShape...)
	name = shorten(append(name, filter...), len(name), maxFilterName)
	if share == "" {
		return wire.Topic{Tenant: tenant, Kind: wire.TopicFilter, Name: string(name)}
	}
	name = append(name, wire.BeforeShare...)
	name = shorten(append(name, share...), len(name), len(name)+maxShareName)
	return wire.Topic{Tenant: tenant, Kind: wire.TopicShare, Name: string(name)}
}

// shorten replaces name[start:] by its hash, unless it is plain and name has at most most bytes.
func shorten(name []byte, start, most int) []byte {
	if len(name) <= most && plain(text(name[start:])) {
		return name
	}
	sum := sha256.Sum256(name[start:])
	return hex.AppendEncode(append(name[:start], hashed...), sum[:16])
}

// Rows computes the names of rows for one goroutine. The zero value is ready.
type Rows struct{ buf []byte }

// Name returns the name of the only row of kind filter that has this shape and matches topic. It
// is valid until the next call.
func (r *Rows) Name(shape Shape, topic string) (string, bool) {
	name := append(append(r.buf[:0], shape...), wire.AfterShape...)
	start := len(name)
	name, ok := shape.Candidate(name, topic)
	if ok {
		name = shorten(name, start, maxFilterName)
	}
	r.buf = name
	return text(name), ok
}

// Subscription is the reverse of Row, for people. A part that is kept by its hash appears as # and
// that hash.
func Subscription(row wire.Topic) string {
	if row.Kind < wire.TopicFilter {
		return row.Name
	}
	name, _ := CutStored(row.Name)
	_, rest, _ := strings.Cut(name, wire.AfterShape)
	filter, share, shared := strings.Cut(rest, wire.BeforeShare)
	if shared {
		return sharePrefix + share + "/" + filter
	}
	return filter
}

// text makes a string that shares memory with b.
func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// StoredRow is Stored for the row of a share.
func StoredRow(share wire.Topic) wire.Topic {
	share.Name = Stored(share.Name)
	return share
}
