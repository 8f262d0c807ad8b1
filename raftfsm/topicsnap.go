package raftfsm

import "imroute/mesh/wire"

// A packed topic: kind u8 · tenant length u8 · name length u8 · number of holders u8 · tenant ·
// name · holders u32 each. A holder is the index of a member in the snapshot. A topic may appear
// several times, with different holders.
const packedTopic = 4

func (v *View) writeTopics(cw *chunkWriter, ordinals map[wire.NodeID]uint32) (holdings int) {
	buf := make([]byte, 0, routesChunk+packedTopic+wire.MaxTenant+wire.MaxTopicName+4*blockBits)
	for i := 0; i < stripes && cw.err == nil; i++ {
		for p, off := range rowsOf(v.topics[i].each) {
			t, block := topicAt(p, off)
			start := len(buf)
			buf = append(buf, byte(t.Kind), byte(len(t.Tenant)), byte(len(t.Name)), 0)
			buf = append(append(buf, t.Tenant...), t.Name...)
			for ord := range p.holders(off, block) {
				if o := v.owners[ord]; o.live {
					buf = le.AppendUint32(buf, ordinals[o.node])
					buf[start+3]++ // at most blockBits
				}
			}
			if buf[start+3] == 0 {
				buf = buf[:start]
				continue
			}
			holdings += int(buf[start+3])
			buf = cw.packed(chunkTopics, buf, routesChunk)
		}
	}
	cw.packed(chunkTopics, buf, 1)
	return holdings
}

func (sr *snapshotReader) readTopics(b []byte) error {
	if sr.version == versionNoTopics {
		return damaged("chunk %d: topics in format version %d", sr.chunks, sr.version)
	}
	t := sr.t
	for len(b) > 0 {
		if len(b) < packedTopic {
			return damaged("chunk %d: %d bytes after the last topic", sr.chunks, len(b))
		}
		kind, tenant, name, holders := wire.TopicKind(b[0]), int(b[1]), int(b[2]), int(b[3])
		size := packedTopic + tenant + name + 4*holders
		if !knownKind(kind) || name == 0 || tenant > wire.MaxTenant || holders == 0 || len(b) < size {
			return damaged("chunk %d: malformed topic", sr.chunks)
		}
		// The strings share memory with the buffer. holdTopic does not keep them.
		topic := wire.Topic{Kind: kind, Tenant: text(b[packedTopic:][:tenant]), Name: text(b[packedTopic+tenant:][:name])}
		list := b[packedTopic+tenant+name : size]
		b = b[size:]
		for ; len(list) > 0; list = list[4:] {
			node := le.Uint32(list)
			if int64(node) >= int64(len(sr.members)) || sr.members[node].State == Down {
				return damaged("chunk %d: %s is held by a node that is down or none", sr.chunks, topic)
			}
			before := t.topics.holdings
			room := before < 2*t.maxHoldings // the parts of the tenants depend on the order in which they came
			if t.holdTopic(noLocks{}, topic, sr.members[node].owner, true, room); t.topics.holdings == before {
				return damaged("chunk %d: a holder of %s is there twice, or there are too many", sr.chunks, topic)
			}
			sr.topics++
		}
	}
	return nil
}
