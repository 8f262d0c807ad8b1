package raftfsm

import (
	"encoding/binary"
	"unsafe"

	"imroute/mesh/wire"
)

// page is a small hash table in one byte array without pointers. The garbage collector skips it,
// and a copy is one memmove.
//
//	header (16 bytes) · rows, in order of arrival · free · slots (4 bytes each, at the end)
//
// A slot is tag<<16 | offset of the row, and 0 if it is empty. The tag decides where linear probing
// begins. A removed row leaves a hole until the page is rebuilt. The length of the page gives the
// number of slots, so a look-up reads only the slot and the row.
type page []byte

const (
	pageHeader = 16
	maxPage    = 4 << 10
	minPage    = 512

	// flagSpilled says that some rows of this page's hash range lie in extra pages: see dir.
	flagSpilled = 1
)

// pageSizes are size classes of the Go runtime, so that allocation wastes nothing. The largest is
// one page of virtual memory: a look-up then costs one TLB miss. Pages grow through the sizes and
// split when the largest is full. That keeps them about 80 % full on average.
var pageSizes = [...]int{minPage, 1024, 1536, 2048, 2304, 2688, 3072, 3456, maxPage}

// A row: owner u32 · instance u64 · attempt u64 · epoch u64 · tenant length u8 · id length u8 ·
// tenant · id.
const rowHeader = 30

type rowValue struct {
	owner   uint32
	session wire.SessionID
	epoch   wire.Epoch
}

// key is a client id with its hashes: h is the user's, hid that of the whole id.
type key struct {
	h, hid uint64
	wire.ClientID
}

func makeKey(hk wire.HashKey, c wire.ClientID) key {
	h, hid := hk.Client(c)
	return key{h, hid, c}
}

// userBits are the bits of a tag that all devices of a user share. A search for them skips other rows without
// reading them. They are the lowest bits, so the devices still spread over the slots.
const userBits = 1<<6 - 1

func (k key) tag() uint16  { return uint16(k.hid&^userBits | k.h&userBits) }
func (k key) rowSize() int { return rowHeader + len(k.Tenant) + len(k.ID) }

func slotCount(size int) int { return size / 40 }

// fits tells whether a page of that size holds the rows. bytes is their total size.
func fits(size, bytes, rows int) bool {
	n := slotCount(size)
	return pageHeader+bytes+4*n <= size && rows <= n*7/8
}

// sizeFor returns the smallest page size for the rows, or 0 if no page is large enough.
func sizeFor(bytes, rows int) int {
	for _, s := range pageSizes {
		if fits(s, bytes, rows) {
			return s
		}
	}
	return 0
}

func newPage(size int, depth uint8, gen uint32) page {
	p := make(page, size)
	p[0] = depth
	p.setGen(gen)
	p.setEnd(pageHeader)
	return p
}

var le = binary.LittleEndian

func (p page) depth() uint8     { return p[0] }
func (p page) setDepth(d uint8) { p[0] = d }
func (p page) spilled() bool    { return p[1]&flagSpilled != 0 }
func (p page) spill()           { p[1] |= flagSpilled }
func (p page) count() int       { return int(le.Uint16(p[2:])) }
func (p page) setCount(n int)   { le.PutUint16(p[2:], uint16(n)) }
func (p page) end() int         { return int(le.Uint16(p[4:])) }
func (p page) setEnd(n int)     { le.PutUint16(p[4:], uint16(n)) }
func (p page) holes() int       { return int(le.Uint16(p[6:])) }
func (p page) setHoles(n int)   { le.PutUint16(p[6:], uint16(n)) }
func (p page) gen() uint32      { return le.Uint32(p[8:]) }
func (p page) setGen(g uint32)  { le.PutUint32(p[8:], g) }

// liveBytes is the size of all rows without the holes.
func (p page) liveBytes() int { return p.end() - pageHeader - p.holes() }

func home(tag uint16, n int) int { return int(uint32(tag) * uint32(n) >> 16) }

// find returns the offset of a row, or 0.
func (p page) find(tag uint16, tenant, id string) int {
	n := slotCount(len(p))
	slots := p[len(p)-4*n:]
	for i := home(tag, n); ; {
		s := le.Uint32(slots[4*i:])
		if s == 0 {
			return 0
		}
		if uint16(s>>16) == tag {
			if off := int(s & 0xffff); p.is(off, tenant, id) {
				return off
			}
		}
		if i++; i == n {
			i = 0
		}
	}
}

func (p page) is(off int, tenant, id string) bool {
	r := p[off:]
	t, n := int(r[28]), int(r[29])
	return t == len(tenant) && n == len(id) && string(r[rowHeader+t:rowHeader+t+n]) == id && string(r[rowHeader:rowHeader+t]) == tenant
}

// room tells whether the page can take a row of that size without being rebuilt.
func (p page) room(size int) bool {
	n := slotCount(len(p))
	return p.end()+size <= len(p)-4*n && p.count() < n*7/8
}

// takes tells whether a row of that size fits, if necessary after the page is rebuilt.
func (p page) takes(size int) bool {
	return p.room(size) || sizeFor(p.liveBytes()+size, p.count()+1) != 0
}

// add appends a new row. The caller has checked that there is room.
func (p page) add(k key, v rowValue) {
	off := p.end()
	p.setValue(off, v)
	p[off+28], p[off+29] = byte(len(k.Tenant)), byte(len(k.ID))
	copy(p[off+rowHeader:], k.Tenant)
	copy(p[off+rowHeader+len(k.Tenant):], k.ID)
	p.setEnd(off + k.rowSize())
	p.link(k.tag(), off)
}

// addRaw appends a row copied from another page.
func (p page) addRaw(tag uint16, row []byte) {
	off := p.end()
	copy(p[off:], row)
	p.setEnd(off + len(row))
	p.link(tag, off)
}

func (p page) link(tag uint16, off int) {
	n := slotCount(len(p))
	slots := p[len(p)-4*n:]
	i := home(tag, n)
	for le.Uint32(slots[4*i:]) != 0 {
		if i++; i == n {
			i = 0
		}
	}
	le.PutUint32(slots[4*i:], uint32(tag)<<16|uint32(off))
	p.setCount(p.count() + 1)
}

// remove removes the row at off. It moves later slots of the same run up, so that no probe ends too
// early.
func (p page) remove(tag uint16, off int) {
	n := slotCount(len(p))
	slots := p[len(p)-4*n:]
	want := uint32(tag)<<16 | uint32(off)
	i := home(tag, n)
	for le.Uint32(slots[4*i:]) != want {
		if i++; i == n {
			i = 0
		}
	}
	for j := i; ; {
		if j++; j == n {
			j = 0
		}
		s := le.Uint32(slots[4*j:])
		if s == 0 {
			break
		}
		h := home(uint16(s>>16), n)
		if (j > i && (h <= i || h > j)) || (j < i && h <= i && h > j) { // s must not stay behind the gap at i
			le.PutUint32(slots[4*i:], s)
			i = j
		}
	}
	le.PutUint32(slots[4*i:], 0)
	p.setCount(p.count() - 1)
	p.setHoles(p.holes() + len(p.row(off)))
}

func (p page) row(off int) []byte {
	return p[off : off+rowHeader+int(p[off+28])+int(p[off+29])]
}

func (p page) owner(off int) uint32 { return le.Uint32(p[off:]) }

func (p page) value(off int) rowValue {
	r := p[off : off+rowHeader]
	return rowValue{
		owner:   le.Uint32(r),
		session: wire.SessionID{Instance: le.Uint64(r[4:]), Attempt: le.Uint64(r[12:])},
		epoch:   wire.Epoch(le.Uint64(r[20:])),
	}
}

func (p page) setValue(off int, v rowValue) {
	r := p[off : off+rowHeader]
	le.PutUint32(r, v.owner)
	le.PutUint64(r[4:], v.session.Instance)
	le.PutUint64(r[12:], v.session.Attempt)
	le.PutUint64(r[20:], uint64(v.epoch))
}

// client returns the id of a row. It shares memory with the page: clone it before releasing the
// lock.
func (p page) client(off int) wire.ClientID {
	t, n := int(p[off+28]), int(p[off+29])
	return wire.ClientID{Tenant: text(p[off+rowHeader:][:t]), ID: text(p[off+rowHeader+t:][:n])}
}

// text returns a string that shares memory with b.
func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// rows yields the tag and offset of every row, in slot order.
func (p page) rows(yield func(tag uint16, off int) bool) {
	n := slotCount(len(p))
	slots := p[len(p)-4*n:]
	for i := range n {
		if s := le.Uint32(slots[4*i:]); s != 0 && !yield(uint16(s>>16), int(s&0xffff)) {
			return
		}
	}
}

// rebuilt returns a copy without holes that has extra bytes of space. A nil keep keeps all rows.
// The caller has checked that everything fits.
func (p page) rebuilt(gen uint32, extra int, keep func(off int) bool) page {
	size, rows := extra, min(extra, 1)
	for _, off := range p.rows {
		if keep == nil || keep(off) {
			size += len(p.row(off))
			rows++
		}
	}
	q := newPage(sizeFor(size, rows), p.depth(), gen)
	q[1] = p[1]
	for tag, off := range p.rows {
		if keep == nil || keep(off) {
			q.addRaw(tag, p.row(off))
		}
	}
	return q
}
