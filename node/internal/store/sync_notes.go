package store

// A DeviceQuery nearly always reads the following notes after its changes. A store for which each step costs
// a round trip can read them together with the first one.

// PreferredNotes returns the notes that say when a user's preferences have changed.
func PreferredNotes(tenant, user string) NoteRange {
	return NoteRange{Shelf: Shelf{Tenant: tenant, User: user}, Keys: Under([]byte{notePreferred})}
}

// RoomKey returns the key of the note, on a group's shelf, that says when its settings have changed.
func RoomKey() []byte { return roomKey }

// StateKey returns the key of the note with a message's State. The number takes all bytes but the first and
// the last, in big-endian order.
func StateKey(seq Seq) []byte { return messageKey(seq, noteState) }
