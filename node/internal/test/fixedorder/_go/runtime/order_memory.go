package runtime

import (
	"internal/abi"
	"internal/runtime/atomic"
	"unsafe"
)

// Addresses depend on when the garbage collector has run. Go orders the keys of a map and the channels of a select by
// them, so both get serial numbers instead.

var orderChannels atomic.Uintptr

//go:linkname maps_hashKey internal/runtime/maps.hashKey
func maps_hashKey(t *abi.MapType, key unsafe.Pointer, seed uintptr) uintptr {
	if orderEnv.seed == 0 || !t.Key.Pointers() {
		return t.Hasher(key, seed)
	}
	return orderHash(t.Key, key, seed)
}

//go:linkname sync_hashKey internal/sync.hashKey
func sync_hashKey(t *abi.MapType, key unsafe.Pointer, seed uintptr) uintptr {
	return maps_hashKey(t, key, seed)
}

// orderHash is typehash, with a serial number in place of each address.
func orderHash(t *_type, p unsafe.Pointer, h uintptr) uintptr {
	switch t.Kind() {
	case abi.Pointer, abi.Chan, abi.UnsafePointer:
		return uintptr(orderMix(uint64(h) ^ orderMix(orderSerial(*(*unsafe.Pointer)(p)))))
	case abi.Interface:
		e := (*eface)(p)
		inner := e._type
		if inner != nil && len((*interfacetype)(unsafe.Pointer(t)).Methods) > 0 {
			inner = (*iface)(p).tab.Type
		}
		if inner != nil && inner.Equal != nil {
			if inner.IsDirectIface() {
				return orderHash(inner, unsafe.Pointer(&e.data), h)
			}
			return orderHash(inner, e.data, h)
		}
	case abi.Struct:
		for _, f := range (*structtype)(unsafe.Pointer(t)).Fields {
			if !f.Name.IsBlank() {
				h = orderHash(f.Typ, add(p, f.Offset), h)
			}
		}
		return h
	}
	return typehash(t, p, h)
}

var orderSerials orderTable

// orderSerial numbers objects in the order in which they are first hashed.
func orderSerial(p unsafe.Pointer) uint64 {
	if spanOfHeap(uintptr(p)) == nil {
		return uint64(uintptr(p))
	}
	mp := acquirem()
	serial := orderSerials.at(uint64(uintptr(p)))
	if *serial == 0 {
		*serial = orderSerials.used
		orderKeep(p) // no other object may get its address
	}
	releasem(mp)
	return *serial
}

type orderKept struct {
	object unsafe.Pointer
	next   *orderKept
}

var orderAllKept *orderKept

// orderKeep keeps an object until the process ends.
func orderKeep(p unsafe.Pointer) {
	if orderEnv.seed != 0 {
		kept := new(orderKept)
		kept.object, kept.next = p, orderAllKept
		orderAllKept = kept
	}
}

// orderTable is a map from numbers above zero to numbers. Go's own would draw random numbers.
type orderTable struct {
	used  uint64
	slots []orderSlot
}

type orderSlot struct{ key, value uint64 }

func (t *orderTable) at(key uint64) *uint64 {
	if old := t.slots; 2*t.used >= uint64(len(old)) {
		t.used, t.slots = 0, make([]orderSlot, max(1024, 2*len(old)))
		for _, s := range old {
			if s.key != 0 {
				*t.at(s.key) = s.value
			}
		}
	}
	for i := orderMix(key); ; i++ {
		s := &t.slots[i&uint64(len(t.slots)-1)]
		if s.key == 0 {
			s.key = key
			t.used++
		}
		if s.key == key {
			return &s.value
		}
	}
}
