package gateway

import "imroute/mesh/wire"

// Presence states and changes to a group's stored messages are encoded for each slot, and often have the same bytes
// for many. Within a batch, the first such frame becomes a bundle for the later ones.

// commonFrame is a frame in a batch that further slots may join.
type commonFrame struct {
	encoded string // without a slot
	place   int    // in the batch
	slots   []uint32
}

// markCommon marks the frame that was added last.
func (q *queue) markCommon() {
	if !q.empty() {
		if items := q.chunks[len(q.chunks)-1].items; len(items) > 0 {
			items[len(items)-1].common = true
		}
	}
}

// merge returns the place of an equal frame that the slot has joined. Otherwise the caller must append the frame.
// A slot joins no frame that precedes its last one.
func (b *batch) merge(sl *slot, frame []byte) (place int, joined bool) {
	equal := b.byBytes[string(frame)]
	if equal != nil && b.first+int64(equal.place) >= sl.nextPlace && len(equal.slots) < wire.MaxBundle {
		equal.slots = append(equal.slots, sl.number)
		b.merged++
		return equal.place, true
	}
	if b.byBytes == nil {
		b.byBytes = map[string]*commonFrame{}
	}
	added := &commonFrame{string(frame), len(b.items), []uint32{sl.number}}
	b.byBytes[added.encoded], b.common = added, append(b.common, added)
	return added.place, false
}

// encodeMerged replaces the frames that other slots have joined by bundles.
func (c *carrier) encodeMerged(b *batch) {
	if b.merged == 0 {
		return
	}
	old, common, start := b.chunk, b.common, 0
	defer old.release()
	b.chunk = newChunk(2 * largeChunk)
	for place, it := range old.items {
		var f commonFrame
		if len(common) > 0 && common[0].place == place {
			f, common = *common[0], common[1:]
		}
		if len(f.slots) > 1 {
			b.buf = c.codec.AppendBundle(b.buf, f.slots, []byte(f.encoded))
		} else {
			b.buf = append(b.buf, old.buf[start:it.end]...)
		}
		b.add(item{end: len(b.buf)})
		start = it.end
	}
}
