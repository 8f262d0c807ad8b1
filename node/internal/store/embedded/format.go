package embedded

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// A state keeps its format until the log has an entry of a later one, see store.FormatOf. States and
// entries of store.Format2 may lack a version.
//
// To add a row, list it in rowFormats. To change what an existing op writes, make that depend on
// batch.format. A change of an existing row needs a new format and a migration.

// rowFormats has the format that introduced each kind of row. 0: there is no such row.
var rowFormats = [256]uint8{
	rowFormat:     store.Format2,
	rowProgress:   store.Format2,
	rowChange:     store.Format2,
	rowIndex:      store.Format2,
	rowSender:     store.Format2,
	rowMembership: store.Format2,
	rowMember:     store.Format2,
	rowWritten:    store.Format2,
	rowRules:      store.Format2,
	rowDeletion:   store.Format3,
	rowSpan:       store.Format3,
	rowOpenSpan:   store.Format3,
	rowUsage:      store.Format3,
	rowUpgraded:   store.Format3,
	rowTimeline:   store.Format3,
	rowMQTTState:  store.Format4,
	rowAttribute:  store.Format6,
	rowList:       store.Format7,
	rowListEntry:  store.Format7,
	rowRank:       store.Format7,
	rowListGroup:  store.Format7,
	rowRoom:       store.Format7,
	rowIndexed:    store.Format7,
	rowPartial:    store.Format10,
}

// pebbleFormat is the format of Pebble's own files. Pebble raises a database to the format that it
// is opened with, and older programs cannot open it afterwards. So this changes only with a new
// format of ours, and not with the library.
const pebbleFormat = pebble.FormatValueSeparation

func newer(what string, found, known uint64) error {
	return fmt.Errorf("%s has format %d, and this program reads up to %d: %w", what, found, known, wire.ErrNewer)
}

// checkPebbleFormat refuses files of a newer Pebble, which Pebble reports only as a text. The name
// of a marker file ends with the format.
func checkPebbleFormat(fs vfs.FS, dir string) error {
	names, _ := fs.List(dir) // Pebble makes a missing folder, and reports other errors
	for _, name := range names {
		if !strings.HasPrefix(name, "marker.format-version.") {
			continue
		}
		found, err := strconv.ParseUint(name[strings.LastIndexByte(name, '.')+1:], 10, 64)
		if err == nil && found > uint64(pebbleFormat) {
			return newer("the Pebble database", found, uint64(pebbleFormat))
		}
	}
	return nil
}

// readFormat returns the format of the rows. It refuses rows that this program would overlook: it
// would serve such a state as if they had never been stored.
func (s *State) readFormat() (uint8, error) {
	v, err := s.get([]byte{rowFormat})
	format := uint8(store.Format2)
	switch {
	case err != nil:
		return 0, err
	case len(v) > 0 && v[0] > store.NewestFormat:
		return 0, newer("the state", uint64(v[0]), store.NewestFormat)
	case len(v) > 0:
		format = v[0]
	}
	kinds, err := s.rowKinds()
	if err != nil {
		return 0, err
	}
	for _, kind := range kinds {
		if rowFormats[kind] == 0 {
			return 0, fmt.Errorf("the state has rows of the unknown kind %q: %w", kind, wire.ErrNewer)
		}
	}
	if len(kinds) > 0 && !bytes.Contains(kinds, []byte{rowProgress}) {
		return 0, fmt.Errorf("%w: the row with the progress is missing", store.ErrDamaged)
	}
	return format, nil
}

// rowKinds returns the first bytes of all keys. It seeks once for each kind.
func (s *State) rowKinds() (kinds []byte, err error) {
	it, err := s.db.NewIter(nil)
	if err != nil {
		return nil, err
	}
	for ok := it.SeekGE([]byte{0}); ok; {
		kind := it.Key()[0]
		kinds = append(kinds, kind)
		ok = kind < 0xff && it.SeekGE([]byte{kind + 1})
	}
	return kinds, it.Close()
}

// NeedsUpgrade reports whether an Upgrade would change the format of the state.
func (g *Group) NeedsUpgrade() bool {
	g.machine.mu.RLock()
	defer g.machine.mu.RUnlock()
	return g.machine.state.now().format < store.Format3
}
