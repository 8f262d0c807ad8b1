package persist

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store/mqttstate"
)

// After a restore the store has the sessions of another time. It lacks the wills of connected clients, and has
// packet ids in use that their clients have released since.

var errRestored = wire.Errorf(wire.Unavailable, "the store was restored from a backup, so this session must begin again")

// recordRestore ends the connections whose sessions were opened before a restore. They bring their wills again
// when they come back. restored is in microseconds since 1970.
func (st *Store) recordRestore(restored uint64) {
	var outdated []*Session
	st.mu.Lock()
	if restored > st.restored {
		st.restored = restored
		for _, s := range st.sessions {
			if s.opened < restored {
				outdated = append(outdated, s)
			}
		}
	}
	st.mu.Unlock()
	for _, s := range outdated {
		s.lost(errRestored)
	}
}

func microsOf(t time.Time) uint64 { return uint64(max(t.UnixMicro(), 0)) }

// releaseAll frees packet ids from before a restore. A new message with one of them would pass for a repeat.
func (s *Session) releaseAll(packetIDs []uint16) error {
	if len(packetIDs) == 0 {
		return nil
	}
	ops := make([]mqttstate.Op, len(packetIDs))
	for i := range packetIDs {
		ops[i] = opOf(s.client, mqttstate.Command{Epoch: s.epoch, Release: &packetIDs[i]})
	}
	return s.st.sendAll(ops)
}
