package embedded

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"math"
	"path/filepath"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/node/internal/store"
)

// A copy of a state is one stream of bytes: the last entry of the log that the state can have, the
// number of files, and for each file the length of its name, the name, its size and its content.
// The end is a checksum of everything behind the first number. All numbers have eight bytes.

// copyTo writes the files of a state to a new folder, as hard links. It returns an entry of the log
// behind which the copy has nothing. Entries may be applied meanwhile, and the copy has some of
// them.
func (s *State) copyTo(dir string) (index uint64, err error) {
	s.whole.Lock()
	defer s.whole.Unlock()
	if err := s.Flush(); err != nil { // Checkpoint takes only what was flushed
		return 0, err
	}
	err = s.db.Checkpoint(dir)
	return max(s.Index(), s.begun.Load()), err
}

// copyFile is a file of a copy.
type copyFile struct {
	name string
	size int64
	open func() (io.ReadCloser, error)
}

func filesIn(fs vfs.FS, dir string) (files []copyFile, err error) {
	names, err := fs.List(dir)
	for _, name := range names {
		path := fs.PathJoin(dir, name)
		st, err := fs.Stat(path)
		if err != nil {
			return nil, err
		}
		files = append(files, copyFile{name, st.Size(), func() (io.ReadCloser, error) { return fs.Open(path) }})
	}
	return files, err
}

// copyReader reads a copy of a state.
type copyReader struct {
	io.Reader
	file    io.ReadCloser // nil: none is open
	release func() error
}

// openCopy makes a stream of a state's files. Closing it deletes them.
func openCopy(fs vfs.FS, dir string, index uint64) (io.ReadCloser, int64, error) {
	files, err := filesIn(fs, dir)
	if err != nil {
		return nil, 0, err
	}
	r, size := streamOf(index, files, func() error { return fs.RemoveAll(dir) })
	return r, size, nil
}

// streamOf makes a copy of files. Each one is open only while it is read. Close calls release once.
func streamOf(index uint64, files []copyFile, release func() error) (_ io.ReadCloser, size int64) {
	r := &copyReader{release: sync.OnceValue(release)}
	parts := []io.Reader{bytes.NewReader(numbers(uint64(len(files))))}
	size = 3 * 8
	for _, f := range files {
		head := append(numbers(uint64(len(f.name))), f.name...)
		parts = append(parts, bytes.NewReader(binary.BigEndian.AppendUint64(head, uint64(f.size))),
			&late{open: func() (_ io.Reader, err error) {
				err = r.closeFile()
				if err == nil {
					r.file, err = f.open()
				}
				return r.file, err
			}})
		size += 16 + int64(len(f.name)) + f.size
	}
	sum := crc64.New(table)
	end := &late{open: func() (io.Reader, error) { return bytes.NewReader(numbers(sum.Sum64())), nil }}
	r.Reader = io.MultiReader(bytes.NewReader(numbers(index)), io.TeeReader(io.MultiReader(parts...), sum), end)
	return r, size
}

// late is a reader that is opened when it is read first.
type late struct {
	open func() (io.Reader, error)
	io.Reader
}

func (l *late) Read(b []byte) (n int, err error) {
	if l.Reader == nil {
		if l.Reader, err = l.open(); err != nil {
			return 0, err
		}
	}
	return l.Reader.Read(b)
}

func (r *copyReader) closeFile() error {
	f := r.file
	if r.file = nil; f == nil {
		return nil
	}
	return f.Close()
}

func (r *copyReader) Close() error {
	return errors.Join(r.closeFile(), r.release())
}

// maxName and maxFiles bound what a malformed copy can cause.
const (
	maxName  = 255
	maxFiles = 1 << 20
)

// unpack writes the files of a copy, behind its first number, to a new folder.
func unpack(fs vfs.FS, dir string, r io.Reader) error {
	if err := errors.Join(fs.RemoveAll(dir), fs.MkdirAll(dir, 0o700)); err != nil {
		return err
	}
	sum := crc64.New(table)
	r = io.TeeReader(r, sum)
	files, err := readNumber(r, maxFiles)
	if err != nil {
		return err
	}
	for range files {
		name, size, err := readFileHead(r)
		if err != nil {
			return err
		}
		if err := unpackFile(fs, fs.PathJoin(dir, name), io.LimitReader(r, int64(size)), int64(size)); err != nil {
			return err
		}
	}
	want := sum.Sum64()
	if got, err := readNumber(r, math.MaxUint64); err != nil || got != want {
		return errors.Join(err, fmt.Errorf("%w: its checksum is %x, not %x", store.ErrDamaged, want, got))
	}
	return syncFolder(fs, dir)
}

func readNumber(r io.Reader, most uint64) (n uint64, err error) {
	var b [8]byte
	_, err = io.ReadFull(r, b[:])
	if n = binary.BigEndian.Uint64(b[:]); err == nil && n > most {
		err = store.ErrDamaged
	}
	return n, err
}

// readFileHead reads the name and the size of a file.
func readFileHead(r io.Reader) (name string, size uint64, err error) {
	length, err := readNumber(r, maxName)
	if err != nil {
		return "", 0, err
	}
	b := make([]byte, length)
	if _, err := io.ReadFull(r, b); err != nil {
		return "", 0, err
	}
	if name = string(b); filepath.Base(name) != name {
		return "", 0, fmt.Errorf("%w: a file is called %q", store.ErrDamaged, name)
	}
	size, err = readNumber(r, 1<<62)
	return name, size, err
}

// expectEnd fails unless r is at its end.
func expectEnd(r io.Reader) error {
	switch _, err := io.ReadFull(r, make([]byte, 1)); {
	case errors.Is(err, io.EOF):
		return nil
	case err != nil:
		return err
	}
	return errors.New("something follows its end")
}

func unpackFile(fs vfs.FS, path string, r io.Reader, size int64) error {
	f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	n, err := io.Copy(f, r)
	if err == nil && n < size {
		err = io.ErrUnexpectedEOF
	}
	return errors.Join(err, f.Sync(), f.Close())
}

func syncFolder(fs vfs.FS, dir string) error {
	d, err := fs.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
