package store

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"

	"imroute/mesh/wire"
)

// Hash is the embedded store's key of a conversation or a user.
type Hash [16]byte

func hashOf(kind wire.Kind, names ...string) Hash {
	var b [256]byte
	s := append(b[:0], byte(kind))
	for _, n := range names {
		s = binary.BigEndian.AppendUint32(s, uint32(len(n))) // ("ab", "c") is not ("a", "bc")
		s = append(s, n...)
	}
	sum := sha256.Sum256(s)
	return Hash(sum[:16])
}

// HashOfUser returns the key of a user.
func HashOfUser(tenant, user string) Hash { return hashOf(wire.ToUser, tenant, user) }

// HashOfConversation returns the key of the conversation that a user sees at an address.
func HashOfConversation(tenant, user string, with Address) Hash {
	if with.Kind == wire.ToGroup {
		return hashOf(wire.ToGroup, tenant, with.Name)
	}
	return hashOf(wire.ToClient, tenant, min(user, with.Name), max(user, with.Name))
}

// PlaceholderPrefix begins a Placeholder, and no name of a tenant.
const PlaceholderPrefix = "*"

// Placeholder takes the place of the tenant of a conversation, if a Dump has only the conversation's hash
// and address. That happens once retention has deleted all changes of a tenant.
func Placeholder(h Hash) string { return PlaceholderPrefix + hex.EncodeToString(h[:]) }

// PlaceholderUser stands for a user whose name is nowhere in a Dump, such as one who has only been seen.
func PlaceholderUser(h Hash) Namespace {
	return Namespace{Tenant: Placeholder(h), User: PlaceholderPrefix}
}
