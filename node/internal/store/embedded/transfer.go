package embedded

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/crc64"
	"io"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/node/datadir"
	"imroute/node/internal/store"
)

// A transfer moves the files of a state to another member. All numbers have eight bytes.
//
//	sender:   the offer: its node id, the number of files, and for each file the length of its
//	          name, the name, its size and its time of modification
//	receiver: for each file, how many bytes it has already, or wholeFile
//	sender:   for each file that is not whole: the rest, and a CRC-32C of the whole file
//	receiver: the checksum of the offer, once the copy is complete and checked
//
// Each attempt offers a new checkpoint, so the sender keeps nothing for a receiver that is away.
// Tables and blob files never change, and a checkpoint links them. So a file that the same sender
// offers again with the same name, size and time has the same content.

// wholeFile says that the receiver has a file, and has checked it.
const wholeFile = math.MaxUint64

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type offer struct {
	sender uint64
	files  []offeredFile
}

type offeredFile struct {
	name           string
	size, modified uint64
}

func (o offer) encode() []byte {
	b := numbers(o.sender, uint64(len(o.files)))
	for _, f := range o.files {
		b = append(binary.BigEndian.AppendUint64(b, uint64(len(f.name))), f.name...)
		b = append(b, numbers(f.size, f.modified)...)
	}
	return b
}

func readOffer(r io.Reader) (o offer, err error) {
	if o.sender, err = readNumber(r, math.MaxUint64); err != nil {
		return o, err
	}
	count, err := readNumber(r, maxFiles)
	if err != nil {
		return o, err
	}
	for range count {
		var f offeredFile
		if f.name, f.size, err = readFileHead(r); err != nil {
			return o, err
		}
		if f.modified, err = readNumber(r, math.MaxUint64); err != nil {
			return o, err
		}
		o.files = append(o.files, f)
	}
	return o, nil
}

func (o offer) checksum() uint64 { return crc64.Checksum(o.encode(), table) }

// A receipt has the form of a copy without content: a mark of 0, receiptFiles in place of the number
// of files, and the checksum of the offer.
const receiptFiles = math.MaxUint64

// Send implements store.Copier.
func (m *machine) Send(to io.ReadWriter) (receipt []byte, err error) {
	dir := m.newCopyDir()
	defer func() { _ = m.FS.RemoveAll(dir) }() // tidy repeats it
	if _, err := m.copyTo(dir); err != nil {
		return nil, err
	}
	o, err := m.offerOf(dir)
	if err != nil {
		return nil, m.found(asDamage(err))
	}
	if _, err := to.Write(o.encode()); err != nil {
		return nil, err
	}
	answers := bufio.NewReader(to)
	has := make([]uint64, len(o.files))
	for i := range has {
		if has[i], err = readNumber(answers, wholeFile); err != nil {
			return nil, fmt.Errorf("the member has not accepted the replica, and its log shows why: %w", err)
		}
	}
	for i, f := range o.files {
		if has[i] != wholeFile {
			if err := m.sendFile(to, dir, f, has[i]); err != nil {
				return nil, err
			}
		}
		_ = m.FS.Remove(m.FS.PathJoin(dir, f.name)) // the link holds the space of a file that was compacted
	}
	sum, err := readNumber(answers, math.MaxUint64)
	if err != nil {
		return nil, fmt.Errorf("the member has not confirmed the replica: %w", err)
	}
	return numbers(0, receiptFiles, sum), nil
}

// offerOf lists a checkpoint. Old files come first, because they are the most likely to be offered again.
func (m *machine) offerOf(dir string) (offer, error) {
	o := offer{sender: uint64(m.self)}
	names, err := m.FS.List(dir)
	if err != nil {
		return o, err
	}
	for _, name := range names {
		st, err := m.FS.Stat(m.FS.PathJoin(dir, name))
		if err != nil {
			return o, err
		}
		o.files = append(o.files, offeredFile{name, uint64(st.Size()), uint64(st.ModTime().UnixNano())})
	}
	slices.SortFunc(o.files, func(a, b offeredFile) int { return cmp.Compare(a.modified, b.modified) })
	_, err = m.listCopy(dir)
	return o, err
}

// sendFile checks a file, and sends it from an offset on.
func (m *machine) sendFile(to io.Writer, dir string, f offeredFile, from uint64) error {
	if from > f.size {
		return fmt.Errorf("the member claims %d bytes of %s, which has %d", from, f.name, f.size)
	}
	if hasBlocks(f.name) {
		if _, err := m.verifyFile(dir, f.name); err != nil {
			return m.found(asDamage(err))
		}
	}
	file, err := m.FS.Open(m.FS.PathJoin(dir, f.name), vfs.SequentialReadsOption)
	if err != nil {
		return err
	}
	defer file.Close()
	sum := crc32.New(castagnoli)
	if _, err := io.CopyN(sum, file, int64(from)); err != nil {
		return err
	}
	if _, err := io.CopyN(io.MultiWriter(sum, to), file, int64(f.size-from)); err != nil {
		return err
	}
	_, err = to.Write(numbers(uint64(sum.Sum32())))
	return err
}

// Receive implements store.Copier.
func (m *machine) Receive(from io.ReadWriter) error {
	r := bufio.NewReader(from)
	o, err := readOffer(r)
	if err == nil {
		err = m.receiveFiles(o, r, from)
	}
	if err == nil {
		_, err = from.Write(numbers(o.checksum()))
	}
	return err
}

func (m *machine) receiveFiles(o offer, r io.Reader, answers io.Writer) (err error) {
	in := &m.incoming
	if err := in.acquire(); err != nil {
		return err
	}
	defer in.release()
	defer func() {
		if datadir.IsFull(err) { // the rest of the node needs that space
			err = errors.Join(err, m.discardIncoming())
		}
	}()
	m.refusedCopy.Store(false) // this sender reports its own damage
	has, err := m.prepareIncoming(o)
	if err != nil {
		return err
	}
	if _, err := answers.Write(numbers(has...)); err != nil {
		return err
	}
	for i, f := range o.files {
		if has[i] == wholeFile {
			continue
		}
		if err := m.receiveFile(r, f, has[i]); err != nil {
			return fmt.Errorf("receive %s: %w", f.name, err)
		}
	}
	if in.index, err = m.indexOfCopy(m.Dir + partialSuffix); err != nil {
		return errors.Join(err, m.discardIncoming())
	}
	in.complete = o.checksum()
	return nil
}

// receiveFile completes a file, of which it has some bytes. The file gets its name once it is durable
// and checked.
func (m *machine) receiveFile(r io.Reader, f offeredFile, has uint64) error {
	dir := m.Dir + partialSuffix
	part := m.FS.PathJoin(dir, partPrefix+f.name)
	got, err := m.appendPart(part, r, int64(has), int64(f.size))
	if err != nil {
		return err
	}
	want, err := readNumber(r, math.MaxUint64)
	if err != nil {
		return err
	}
	if uint64(got) != want {
		err = fmt.Errorf("%w: its checksum is %x, not %x", store.ErrDamaged, got, want)
	} else if hasBlocks(f.name) {
		_, err = m.verifyFile(dir, partPrefix+f.name)
	}
	if err != nil {
		return errors.Join(err, m.FS.Remove(part))
	}
	if err := m.FS.Rename(part, m.FS.PathJoin(dir, f.name)); err != nil {
		return err
	}
	return syncFolder(m.FS, dir)
}

// syncEvery bounds the bytes that wait in the page cache. One large sync would delay those of the logs.
const syncEvery = 4 << 20

// appendPart fills a file from an offset to its size, and returns the checksum of the whole file.
func (m *machine) appendPart(path string, r io.Reader, from, size int64) (_ uint32, err error) {
	file, err := m.FS.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	sum := crc32.New(castagnoli)
	if _, err := io.Copy(sum, io.NewSectionReader(file, 0, from)); err != nil {
		return 0, err
	}
	// The file comes last, because a vfs.File may change the bytes that it is given.
	w := io.MultiWriter(sum, &m.incoming, io.NewOffsetWriter(file, from))
	for left := size - from; ; left -= syncEvery {
		if _, err := io.CopyN(w, r, min(left, syncEvery)); err != nil {
			return 0, err
		}
		if err := file.Sync(); err != nil || left <= syncEvery {
			return sum.Sum32(), err
		}
	}
}
