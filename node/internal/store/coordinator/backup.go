package coordinator

import (
	"context"
	"errors"
	"io"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm/raftgroup"
)

// Backups are made and restored at the writer. Any other node passes the bytes on.

// Backup returns everything that is stored as one stream, and its size. The stream ends with ctx.
// It is nil if the nodes store nothing.
func (k *Coordinator) Backup(ctx context.Context) (io.ReadCloser, int64, error) {
	if wrong := k.driver.Mismatch(); wrong != nil { // the backup would lack the messages
		return nil, 0, wrong
	}
	if !k.driver.OnNodes() {
		return nil, 0, nil
	}
	if err := k.awaitWriter(ctx, 0); err != nil {
		return nil, 0, err
	}
	return k.writerConn.Backup(ctx)
}

// Restore replaces everything that is stored by a backup of that size. It makes the store in a
// cluster where no message was stored yet. After an error that is no *wire.Error, the backup may
// still be restored.
func (k *Coordinator) Restore(ctx context.Context, backup io.Reader, size int64) error {
	if err := k.awaitWriter(ctx, 0); err != nil {
		return err
	}
	return k.writerConn.Restore(ctx, backup, size)
}

// awaitWriter waits some seconds for a writer other than except. It makes the store if necessary.
func (k *Coordinator) awaitWriter(ctx context.Context, except wire.NodeID) error {
	for end := clock.Now() + defaultTimeout; k.writerConn.Writer() == 0 || k.writerConn.Writer() == except; {
		if why := k.found(); why != nil {
			return why
		}
		if clock.Now() > end || !clock.Sleep(ctx, 50*time.Millisecond) {
			return errNoWriter
		}
	}
	return nil
}

var errNewWriter = wire.Errorf(wire.Unavailable, "another node has just become the writer of the stored conversations: try again")

// Backup implements writerconn.Writer.
func (w *writer) Backup(ctx context.Context) (io.ReadCloser, int64, error) {
	c := w.k.elected()
	if c == nil {
		return nil, 0, errNewWriter
	}
	return c.Backup(ctx)
}

// Restore implements writerconn.Writer.
func (w *writer) Restore(ctx context.Context, backup io.Reader) error {
	c := w.k.elected()
	if c == nil {
		return errNewWriter
	}
	if _, err := w.lead(c); err != nil { // the store may not have its first timeline yet
		return errNewWriter
	}
	if w.k.driver.OnNodes() { // unlike a transaction, a snapshot cannot be taken back when the caller has gone
		err := c.RestoreBackup(w.k.ctx, backup)
		if errors.Is(err, raftgroup.ErrNotLeader) {
			return errNewWriter
		}
		return err
	}
	select { // what retention has found in the former content must not be deleted from the backup's
	case w.tidying <- struct{}{}:
		defer func() { <-w.tidying }()
	case <-time.After(defaultTimeout):
		return wire.Errorf(wire.Overloaded, "outdated messages are being deleted, and nothing was changed: try again")
	}
	w.marking.Lock()
	defer w.marking.Unlock()
	return c.RestoreBackup(ctx, backup)
}
