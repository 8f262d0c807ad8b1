package raftgroup

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// raft-wal ends the last segment at its first bad frame, and creates a missing one anew. That is
// right for a torn write, which was never acknowledged. This file tells damage from it.
//
//	segment: header of 32 bytes · write* · zeros
//	write:   entry frame* · (index frame, if the segment is full) · commit frame
//	frame:   type u32 · length u32 · content, padded to 8 bytes
//
// A commit frame has the CRC-32C of its write in place of a length. An entry begins with its index.
const (
	segmentHeader = 32
	frameHeader   = 8
)

// skipWrite returns the offset after the write that begins at an offset, and the number of its
// entries. end is 0 if the frames lead to no commit frame.
func skipWrite(b []byte, at int) (end int, entries uint64) {
	for at+frameHeader <= len(b) {
		switch b[at] {
		case segment.FrameCommit:
			return at + frameHeader, entries
		case segment.FrameEntry:
			entries++
		case segment.FrameIndex:
		default:
			return 0, 0
		}
		length := uint64(binary.LittleEndian.Uint32(b[at+4:]))
		at += frameHeader + int(min((length+7)&^7, uint64(len(b))))
	}
	return 0, 0
}

// endOfEntries returns the offset after the writes that hold the first entries of a segment.
func endOfEntries(b []byte, entries uint64) (end int) {
	for found := uint64(0); found < entries; {
		next, n := skipWrite(b, max(end, segmentHeader))
		if next == 0 {
			break
		}
		end, found = next, found+n
	}
	return end
}

// hasLaterWrite tells whether rest, which follows the entry last, has a complete write of later
// entries. A write begins only after the one before it was synced, so that one was not torn.
func hasLaterWrite(rest []byte, last uint64) bool {
	for at := 0; at+frameHeader < len(rest); at += frameHeader {
		if binary.LittleEndian.Uint32(rest[at:]) != uint32(segment.FrameEntry) {
			continue
		}
		index, _ := binary.Uvarint(rest[at+frameHeader:])
		if index <= last || index-last > uint64(at/frameHeader) {
			continue
		}
		end, _ := skipWrite(rest, at)
		if end > 0 && crc32.Checksum(rest[at:end-frameHeader], castagnoli) == binary.LittleEndian.Uint32(rest[end-4:]) {
			return true
		}
	}
	return false
}

// acknowledged returns an entry that the last segment is known to have had, or 0.
func (l *segmentList) acknowledged(tail types.SegmentInfo) uint64 {
	if end := readEnd(l.dir); end.scope == tail.ID {
		return end.index
	}
	return 0
}

// checkTail refuses a last segment that had more entries than those up to last, which the library
// has found. Otherwise it prepares the file for appends.
func (l *segmentList) checkTail(tail types.SegmentInfo, last uint64) error {
	b, err := l.read(tail)
	if err != nil {
		return err
	}
	last = max(last, tail.BaseIndex-1)
	end := endOfEntries(b, last+1-tail.BaseIndex)
	rest := b[end:]
	clean := bytes.Count(rest, []byte{0}) == len(rest)
	short := int64(len(b)) < int64(tail.SizeLimit)
	name := segment.FileName(tail)
	switch had := l.acknowledged(tail); {
	case had > last:
		err = fmt.Errorf("%s had entry %d, and is readable only up to entry %d", name, had, last)
	case !clean && hasLaterWrite(rest, last):
		err = fmt.Errorf("%s has a bad frame after entry %d, and complete writes after that", name, last)
	case had > 0 && short && (!clean || len(rest) == 0):
		err = fmt.Errorf("%s is cut off after entry %d", name, last)
	}
	if err != nil && l.salvage {
		l.log.Warn("the log is damaged, and this node loses its later entries", "err", err)
		err = l.keepDamaged(name, b)
	}
	if err != nil {
		return err
	}
	torn := 0
	if !clean {
		torn = len(bytes.TrimRight(rest, "\x00"))
	}
	return l.prepareTail(tail, end, torn, short)
}

// keepDamaged saves a segment durably, before prepareTail overwrites what may be its last copy.
func (l *segmentList) keepDamaged(name string, content []byte) error {
	f, err := os.OpenFile(filepath.Join(l.dir, name+".damaged"), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close(), syncDir(l.dir))
}

// read returns the content of a segment. The write that fills one may exceed its limit.
func (l *segmentList) read(info types.SegmentInfo) ([]byte, error) {
	f, err := l.fs.OpenReader(filepath.Join(l.dir, segmentsDir), segment.FileName(info))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b := bytes.NewBuffer(make([]byte, 0, info.SizeLimit+bytes.MinRead))
	_, err = b.ReadFrom(io.NewSectionReader(f, 0, math.MaxUint32))
	return b.Bytes(), err
}

// prepareTail removes what would make the next crash look like damage: the bytes of a torn write
// after end, a size that was never reserved, and entries that a killed process had not synced.
func (l *segmentList) prepareTail(tail types.SegmentInfo, end, torn int, short bool) error {
	dir := filepath.Join(l.dir, segmentsDir)
	f, err := l.fs.OpenWriter(dir, segment.FileName(tail))
	if err != nil {
		return err
	}
	_, err = f.WriteAt(make([]byte, torn), int64(end))
	if err == nil && short {
		_, err = f.WriteAt([]byte{0}, int64(tail.SizeLimit)-1)
	}
	return errors.Join(err, f.Sync(), f.Close(), syncDir(dir))
}

// checkUnlisted refuses segments without a list, which the library would delete.
func (l *segmentList) checkUnlisted() error {
	files, err := l.files.List()
	if err == nil && len(files) > 0 {
		return fmt.Errorf("%s lacks the list of segments", boltFile)
	}
	return err
}
