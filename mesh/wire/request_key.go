package wire

import "encoding/binary"

// KeyCheck accompanies the key of a request from feature level 18 on. Earlier nodes cannot read it.
type KeyCheck struct {
	Digest uint64 // of the request's content
	// Former is the number that the key has below that level, if that is another one. Replies may still be stored under it.
	Former uint64
}

const keyCheckBytes = 16

func (c KeyCheck) append(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, c.Digest), c.Former)
}

// parse reads c, and returns the rest, which is nil if it is empty.
func (c *KeyCheck) parse(b []byte) (rest []byte, _ error) {
	if len(b) < keyCheckBytes {
		return nil, errTruncated
	}
	c.Digest, c.Former = binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])
	if len(b) == keyCheckBytes {
		return nil, nil
	}
	return b[keyCheckBytes:], nil
}

// ScopeKey gives a request the key that its sender has chosen, in a form that only that key's owner can produce. So nobody
// gets the reply to a stranger's request. Until the cluster checks keys, each sender is its own owner.
func (m *Forward) ScopeKey(key uint64, sender, owner string, digest uint64, checked bool) {
	m.ReInstance = Sender(ClientID{Tenant: m.Tenant, ID: sender}, key)
	if !checked {
		return
	}
	m.KeyCheck.Digest = digest
	if owner != sender {
		m.KeyCheck.Former, m.ReInstance = m.ReInstance, Sender(ClientID{Tenant: m.Tenant, ID: owner}, key)
	}
}
