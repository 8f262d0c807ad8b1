package embedded

import (
	"encoding/binary"

	"imroute/node/internal/store"
)

// hash names a conversation or a user in few bytes.
type hash = store.Hash

func hashOfUser(tenant, user string) hash { return store.HashOfUser(tenant, user) }

// conversation names the conversation that a user sees at an address.
func conversation(tenant, user string, with store.Address) hash {
	return store.HashOfConversation(tenant, user, with)
}

func conversationOf(o *store.Op) hash { return conversation(o.Tenant, store.UserOf(o.From), o.To) }

// A key is a letter, hashes and numbers. Numbers are big-endian, so that rows are in their order.
func key(kind byte, of []hash, numbers ...uint64) []byte {
	b := make([]byte, 1, 1+16*len(of)+8*len(numbers))
	b[0] = kind
	for i := range of {
		b = append(b, of[i][:]...)
	}
	for _, n := range numbers {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	return b
}

// after is the end of the range of all keys that begin with k.
func after(k []byte) []byte {
	end := append([]byte(nil), k...)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i]++; end[i] != 0 {
			return end[:i+1]
		}
	}
	return nil
}

func numbers(all ...uint64) []byte { return key(0, nil, all...)[1:] }

// number returns the i-th number from the end of a key or value.
func number(b []byte, fromEnd int) uint64 {
	if at := len(b) - 8*(fromEnd+1); at >= 0 {
		return binary.BigEndian.Uint64(b[at:])
	}
	return 0
}
