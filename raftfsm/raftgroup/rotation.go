package raftgroup

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft-wal/types"
)

// rotation remembers why the log could not begin a new file. raft-wal does that in the background, only logs a
// failure, and answers the next append with types.ErrSealed. Without the cause, a full disk would look like a bug.
type rotation struct{ failure atomic.Pointer[error] }

// note returns err.
func (r *rotation) note(err error) error {
	if err != nil {
		r.failure.CompareAndSwap(nil, &err)
	}
	return err
}

// explain replaces types.ErrSealed by its cause.
func (r *rotation) explain(err error) error {
	if cause := r.failure.Load(); cause != nil && errors.Is(err, types.ErrSealed) {
		return fmt.Errorf("begin a new file of the log: %w", *cause)
	}
	return err
}

// rotationFS tells a rotation when a file cannot be created.
type rotationFS struct {
	types.VFS
	rotation *rotation
}

func (fs rotationFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := fs.VFS.Create(dir, name, size)
	return f, fs.rotation.note(err)
}
