package raftgroup

import (
	"sync"

	"github.com/hashicorp/raft-wal/types"
)

// lightFiler makes files of the log that give up their write buffer once they are full. The library
// keeps reading a file through its writer, whose buffer has grown to twice its largest batch. A log
// of large entries would therefore take more memory than disk.
type lightFiler struct{ types.SegmentFiler }

// Create implements types.SegmentFiler.
func (f lightFiler) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	w, err := f.SegmentFiler.Create(info)
	if err != nil {
		return nil, err
	}
	return &lightFile{files: f.SegmentFiler, info: info, file: w}, nil
}

// lightFile is a file that is opened again for reading when an append has filled it.
type lightFile struct {
	files types.SegmentFiler
	info  types.SegmentInfo

	mu   sync.RWMutex // held for writing only to replace file
	file types.SegmentWriter
}

func (f *lightFile) current() types.SegmentWriter {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.file
}

func (f *lightFile) Append(entries []types.LogEntry) error {
	w := f.current()
	if err := w.Append(entries); err != nil {
		return err
	}
	sealed, indexStart, err := w.Sealed()
	if err != nil || !sealed {
		return err
	}
	info := f.info
	info.MaxIndex, info.IndexStart = w.LastIndex(), indexStart
	r, err := f.files.Open(info)
	if err != nil {
		return nil // the entries are on the disk, and the writer can still read them
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.file = fullFile{r, info}
	return w.Close()
}

func (f *lightFile) GetLog(index uint64) (*types.PooledBuffer, error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.file.GetLog(index)
}

func (f *lightFile) Sealed() (bool, uint64, error) { return f.current().Sealed() }
func (f *lightFile) ForceSeal() (uint64, error)    { return f.current().ForceSeal() }
func (f *lightFile) LastIndex() uint64             { return f.current().LastIndex() }
func (f *lightFile) Close() error                  { return f.current().Close() }

// fullFile answers as the writer of a full file does.
type fullFile struct {
	types.SegmentReader
	info types.SegmentInfo
}

func (fullFile) Append([]types.LogEntry) error   { return types.ErrSealed }
func (f fullFile) Sealed() (bool, uint64, error) { return true, f.info.IndexStart, nil }
func (f fullFile) ForceSeal() (uint64, error)    { return f.info.IndexStart, nil }
func (f fullFile) LastIndex() uint64             { return f.info.MaxIndex }
