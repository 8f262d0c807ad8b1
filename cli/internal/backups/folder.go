package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/dustin/go-humanize"

	"imroute/node/datadir"
)

// Folder is a Place on a disk.
type Folder struct {
	Dir  string
	Data string // see Options
}

const (
	partSuffix = ".part"
	// dataReserve is what a backup leaves free on the disk of a data folder.
	dataReserve = 512 << 20
	// syncEvery bytes are flushed at a time. One large flush would hold up the Raft log on the same disk.
	syncEvery = 8 << 20
)

func (f Folder) Path(name string) string { return filepath.Join(f.Dir, name) }

func (Folder) Close() {}

func (f Folder) Put(ctx context.Context, name string, content io.Reader, size int64) error {
	if err := f.checkSpace(size); err != nil {
		return err
	}
	part, err := os.CreateTemp(f.Dir, name+".*"+partSuffix) // only its owner can read it
	if err != nil {
		return err
	}
	return datadir.Replace(f.Path(name), part, func() error { return fill(ctx, part, content) })
}

func fill(ctx context.Context, file *os.File, content io.Reader) error {
	for {
		n, err := io.Copy(file, io.LimitReader(content, syncEvery))
		if err == nil {
			err = errors.Join(file.Sync(), context.Cause(ctx))
		}
		if err != nil || n < syncEvery {
			return err
		}
	}
}

// checkSpace protects the node, which would stop on a full disk. Any other disk may simply run full.
func (f Folder) checkSpace(size int64) error {
	if f.Data == "" || !sameDisk(f.Dir, f.Data) {
		return nil
	}
	needed := uint64(max(size, 0))
	free, err := datadir.Free(f.Dir)
	if err == nil && free < needed+dataReserve {
		err = fmt.Errorf("no space left in %s: %s are free, the backup needs %s, and %s must remain for the data folder",
			f.Dir, humanize.IBytes(free), humanize.IBytes(needed), humanize.IBytes(dataReserve))
	}
	return err
}

func (f Folder) Get(_ context.Context, name string) (io.ReadCloser, int64, error) {
	return OpenFile(f.Path(name))
}

// OpenFile opens a backup. The size is negative for a pipe or a device.
func OpenFile(path string) (io.ReadCloser, int64, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	switch info, err := file.Stat(); {
	case err != nil:
		return nil, 0, errors.Join(err, file.Close())
	case info.IsDir():
		return nil, 0, errors.Join(fmt.Errorf("%s is a folder", path), file.Close())
	case info.Mode().IsRegular():
		return file, info.Size(), nil
	}
	return file, -1, nil
}

func (f Folder) Remove(_ context.Context, name string) error { return os.Remove(f.Path(name)) }

func (f Folder) sizes(_ context.Context, prefix string) (map[string]int64, error) {
	entries, err := os.ReadDir(f.Dir)
	sizes := map[string]int64{}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), prefix) || !e.Type().IsRegular() {
			continue
		}
		if info, err := e.Info(); err == nil { // another node may have deleted it
			sizes[e.Name()] = info.Size()
		}
	}
	return sizes, err
}

func (f Folder) tidy(ctx context.Context, prefix string) {
	sizes, _ := f.sizes(ctx, prefix)
	for name := range sizes {
		if strings.HasSuffix(name, partSuffix) {
			_ = f.Remove(ctx, name)
		}
	}
}
