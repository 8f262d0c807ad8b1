package api

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/raftfsm"
)

// A backup of a newer program is not called damaged, even if its fields have other types.
func TestNewerBackup(t *testing.T) {
	for name, c := range map[string]struct {
		version uint16
		level   uint32
	}{
		"version":       {backupVersion + 1, raftfsm.MaxFeatureLevel},
		"feature level": {backupVersion, raftfsm.MaxFeatureLevel + 1},
	} {
		head, err := wire.Marshal(map[int]any{3: c.level, 4: "settings of another type"})
		if err != nil {
			t.Fatal(err)
		}
		b := binary.BigEndian.AppendUint16([]byte(backupMagic), c.version)
		b = binary.BigEndian.AppendUint32(b, uint32(len(head)))
		b = binary.BigEndian.AppendUint32(b, crc32.Checksum(head, castagnoli))
		_, err = readHead(bytes.NewReader(append(b, head...)))
		if e, ok := errors.AsType[*admin.Error](err); !ok || !strings.Contains(e.Hint, wire.ErrNewer.Error()) {
			t.Errorf("%s: %#v", name, err)
		}
	}
}
