package store

// A DeviceQuery nearly always reads the following attributes after its changes. A store for which each step costs
// a round trip can read them together with the first one.

// PreferredAttributes returns the attributes that say when a user's preferences have changed.
func PreferredAttributes(tenant, user string) AttributeRange {
	return AttributeRange{Namespace: Namespace{Tenant: tenant, User: user}, Keys: Under([]byte{attributePreferred})}
}

// RoomKey returns the key of the attribute, on a group's namespace, that says when its settings have changed.
func RoomKey() []byte { return roomKey }

// StateKey returns the key of the attribute with a message's State. The number takes all bytes but the first and
// the last, in big-endian order.
func StateKey(seq Seq) []byte { return messageKey(seq, attributeState) }
