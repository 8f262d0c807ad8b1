package raftgroup

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"slices"
)

// The parts of bbolt's file format, version 2, that a walk over the pages needs. Integers have the
// machine's byte order, because bbolt maps them into memory.
//
//	page:   id u64 · flags u16 · count u16 · overflow u32 · elements …
//	branch: (pos u32 · ksize u32 · page u64)*       pos counts from the element's own start
//	leaf:   (flags u32 · pos u32 · ksize u32 · vsize u32)*
//	meta:   magic u32 · version u32 · page size u32 · flags u32 · root page u64 · sequence u64 ·
//	        freelist u64 · pages u64 · tx u64 · FNV-1a u64
//	bucket: root page u64 · sequence u64 · (an inline page if the root is 0)
const (
	boltMagic   = 0xED0CDAED
	boltVersion = 2
	pageHeader  = 16
	elementSize = 16
	metaSize    = 64
	flagBranch  = 0x01
	flagLeaf    = 0x02
	leafBucket  = 0x01
)

// The buckets of raft-boltdb.
const (
	bucketLog    = "logs"
	bucketValues = "conf"
)

type boltWalk struct {
	f        *os.File
	size     int64
	pageSize int64
	pages    uint64 // pages in use; all ids are lower
	seen     []bool

	within  string            // the bucket that is being walked
	buckets []string          // all that were found
	values  map[string][]byte // of bucketValues
}

// checkBolt walks every reachable page. It returns an error that wraps ErrDamaged if bbolt would
// panic over one: a page that is missing, referenced twice, of the wrong kind or out of order. The
// values have their own checksums.
func checkBolt(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return err
	}
	w := &boltWalk{f: f, size: st.Size(), values: map[string][]byte{}}
	root, err := w.meta()
	if err != nil {
		return err
	}
	if int64(w.pages) > w.size/w.pageSize {
		return fmt.Errorf("%w: the file is %d bytes long, its header lists %d pages of %d: the file is incomplete", ErrDamaged, w.size, w.pages, w.pageSize)
	}
	w.seen = make([]bool, w.pages)
	if _, err = w.page(root, nil, nil); err != nil {
		return err
	}
	return w.checkNames()
}

// checkNames finds damage in the name of a bucket or a value, which would look as if the log or the
// vote had never been written.
func (w *boltWalk) checkNames() error {
	version, err := openValue(keyVersion, w.values[keyVersion])
	if err == nil && len(version) >= 8 && binary.BigEndian.Uint64(version) > folderVersion {
		return nil // checkVersion refuses it
	}
	if !slices.Contains(w.buckets, bucketLog) || !slices.Contains(w.buckets, bucketValues) {
		return fmt.Errorf("%w: it has the buckets %.20q", ErrDamaged, w.buckets)
	}
	for name, value := range w.values {
		if _, err := openValue(name, value); err != nil {
			return fmt.Errorf("%.20q: %w", name, err)
		}
	}
	return nil
}

func damaged(page uint64, format string, args ...any) error {
	return fmt.Errorf("%w: page %d: %s", ErrDamaged, page, fmt.Sprintf(format, args...))
}

// meta reads the two headers; the one with the higher transaction is valid. bbolt accepts a file
// with one sound header: it takes the other for a commit that a power loss interrupted. But a
// header is 80 bytes within one sector, which disks write completely or not at all. If the newer
// header was damaged later, bbolt would silently forget an acknowledged append or vote. So both
// headers must be sound.
func (w *boltWalk) meta() (root uint64, err error) {
	var best uint64
	for i := range int64(2) {
		var b [pageHeader + metaSize]byte
		if _, err := w.f.ReadAt(b[:], i*w.pageSize); errors.Is(err, io.EOF) {
			return 0, fmt.Errorf("%w: the file is only %d bytes long", ErrDamaged, w.size)
		} else if err != nil {
			return 0, err
		}
		m := b[pageHeader:]
		h := fnv.New64a()
		h.Write(m[:56])
		size := int64(binary.NativeEndian.Uint32(m[8:]))
		sound := binary.NativeEndian.Uint32(m) == boltMagic && h.Sum64() == binary.NativeEndian.Uint64(m[56:])
		version := binary.NativeEndian.Uint32(m[4:])
		if sound && version > boltVersion {
			return 0, newer("the bbolt file", uint64(version), boltVersion)
		}
		if !sound || version != boltVersion || size < 512 || i > 0 && size != w.pageSize {
			return 0, fmt.Errorf("%w: header %d of 2 is incomplete", ErrDamaged, i+1)
		}
		w.pageSize = size
		if tx := binary.NativeEndian.Uint64(m[48:]); i == 0 || tx > best {
			best, w.pages, root = tx, binary.NativeEndian.Uint64(m[40:]), binary.NativeEndian.Uint64(m[16:])
		}
	}
	return root, nil
}

// page checks the page id and all pages below it. Their keys must be in [minKey, maxKey). It
// returns the largest key.
func (w *boltWalk) page(id uint64, minKey, maxKey []byte) (last []byte, err error) {
	if id < 2 || id >= w.pages {
		return nil, damaged(id, "outside the file")
	}
	var h [pageHeader]byte
	if _, err := w.f.ReadAt(h[:], int64(id)*w.pageSize); err != nil {
		return nil, damaged(id, "cannot be read: %v", err)
	}
	if got := binary.NativeEndian.Uint64(h[:]); got != id {
		return nil, damaged(id, "calls itself page %d", got)
	}
	overflow := uint64(binary.NativeEndian.Uint32(h[12:]))
	if overflow >= w.pages-id {
		return nil, damaged(id, "reaches beyond the end of the file")
	}
	for p := id; p <= id+overflow; p++ {
		if w.seen[p] {
			return nil, damaged(p, "is used twice")
		}
		w.seen[p] = true
	}
	b := make([]byte, (int64(overflow)+1)*w.pageSize)
	n := len(b)
	if binary.NativeEndian.Uint16(h[10:]) == 1 && w.within == bucketLog {
		n = int(w.pageSize) // the rest is a large value, so that most of the log need not be read
	}
	if _, err := w.f.ReadAt(b[:n], int64(id)*w.pageSize); err != nil {
		return nil, damaged(id, "cannot be read: %v", err)
	}
	return w.elements(id, b, minKey, maxKey)
}

// elements does the same for the contents b of a page, or of a bucket within one.
func (w *boltWalk) elements(id uint64, b, minKey, maxKey []byte) (last []byte, err error) {
	flags, count := binary.NativeEndian.Uint16(b[8:]), int(binary.NativeEndian.Uint16(b[10:]))
	if flags != flagLeaf && (flags != flagBranch || count == 0) {
		return nil, damaged(id, "has kind %#x and %d elements, want a branch or leaf", flags, count)
	}
	if pageHeader+count*elementSize > len(b) {
		return nil, damaged(id, "has %d elements, more than fit", count)
	}
	if !countFits(b[pageHeader:], flags, count) {
		return nil, damaged(id, "has other elements than the %d that it counts", count)
	}
	last = minKey
	for i := range count {
		key, value, err := element(id, b, flags, i)
		if err != nil {
			return nil, err
		}
		// The first key may equal the one above it. The others must rise.
		if c := bytes.Compare(last, key); c > 0 || c == 0 && i > 0 {
			return nil, damaged(id, "its keys are out of order")
		}
		if maxKey != nil && bytes.Compare(key, maxKey) >= 0 {
			return nil, damaged(id, "its keys reach into the next page's")
		}
		last = key
		e := b[pageHeader+i*elementSize:]
		switch {
		case flags == flagBranch:
			next := maxKey
			if i+1 < count {
				if next, _, err = element(id, b, flags, i+1); err != nil {
					return nil, err
				}
			}
			last, err = w.page(binary.NativeEndian.Uint64(e[8:]), key, next)
		case binary.NativeEndian.Uint32(e)&leafBucket != 0:
			w.within, w.buckets = string(key), append(w.buckets, string(key))
			err = w.bucket(id, value)
			w.within = ""
		case w.within == bucketValues:
			w.values[string(key)] = value
		}
		if err != nil {
			return nil, err
		}
	}
	return last, nil
}

// countFits tells whether the first key follows the last element, as bbolt writes it. A count that is
// too low would silently drop the last entries.
func countFits(elements []byte, flags uint16, count int) bool {
	if len(elements) < elementSize {
		return count == 0
	}
	if flags == flagLeaf {
		elements = elements[4:]
	}
	return binary.NativeEndian.Uint32(elements) == uint32(count*elementSize)
}

// bucket checks everything below a bucket's entry v on page id.
func (w *boltWalk) bucket(id uint64, v []byte) (err error) {
	switch {
	case len(v) < 16:
		return damaged(id, "a bucket's header is too short")
	case binary.NativeEndian.Uint64(v) != 0:
		_, err = w.page(binary.NativeEndian.Uint64(v), nil, nil)
	case len(v) < 16+pageHeader || binary.NativeEndian.Uint16(v[16+8:]) != flagLeaf:
		return damaged(id, "an inline bucket is malformed")
	default:
		_, err = w.elements(id, v[16:], nil, nil)
	}
	return err
}

// element returns the key and the value of the i-th element of page b, which share memory with b. A
// branch has no values.
func element(id uint64, b []byte, flags uint16, i int) (key, value []byte, err error) {
	off := pageHeader + i*elementSize
	e := b[off:]
	pos, ksize, vsize := binary.NativeEndian.Uint32(e), binary.NativeEndian.Uint32(e[4:]), uint32(0)
	if flags == flagLeaf {
		pos, ksize, vsize = ksize, binary.NativeEndian.Uint32(e[8:]), binary.NativeEndian.Uint32(e[12:])
	}
	start := int64(off) + int64(pos)
	middle := start + int64(ksize)
	end := middle + int64(vsize)
	if ksize == 0 || end > int64(len(b)) || pos < elementSize {
		return nil, nil, damaged(id, "a key or value is outside the page")
	}
	return b[start:middle], b[middle:end], nil
}
