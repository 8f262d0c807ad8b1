package writerconn

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm/raftgroup"
)

// Backups are made and restored at the writer. Any other node passes the bytes on.

// maintenanceWait is how long a backup waits for another one to end.
const maintenanceWait = 15 * time.Second

// maintenanceResult is the writer's answer to frameBackup and frameRestore.
type maintenanceResult struct {
	Size int64       `cbor:"1,keyasint,omitempty"` // of the backup that follows
	Err  *wire.Error `cbor:"2,keyasint,omitempty"`
}

// readResult reads a maintenanceResult.
func readResult(in *bufio.Reader, kind byte) (size int64, err error) {
	var r maintenanceResult
	if err = readFrame(in, kind, &r); r.Err != nil {
		err = r.Err
	}
	return r.Size, err
}

// serveMaintenance serves one backup.
func (w *Server) serveMaintenance(s *served, kind byte, in *bufio.Reader) {
	r, from, err := maintenanceResult{}, io.ReadCloser(nil), errBusy
	select {
	case w.maintenance <- struct{}{}:
		defer func() { <-w.maintenance }()
		from, err = w.backup(s.ctx, kind, in, &r)
	case <-time.After(maintenanceWait):
	case <-s.ctx.Done():
	}
	if err != nil && !errors.As(err, &r.Err) {
		r.Err = wire.Errorf(wire.Refused, "%v", err)
		if errors.Is(err, raftgroup.ErrUnknown) {
			r.Err.Code = wire.Unknown
		}
	}
	err = sendFrame(s.out, kind, &r)
	if from != nil {
		if err == nil {
			_, _ = io.Copy(uploader{s.conn}, from) // the other side counts the bytes
		}
		_ = from.Close()
	}
}

// uploadPause is how long the reader of a backup may pause, as it does to upload a part.
const uploadPause = 2 * time.Minute

// uploader is the connection to such a reader.
type uploader struct{ net.Conn }

func (u uploader) Write(b []byte) (int, error) {
	_ = u.SetWriteDeadline(time.Now().Add(uploadPause))
	return u.Conn.Write(b)
}

var errBusy error = wire.Errorf(wire.Overloaded, "another backup is being made or restored: try again when that has ended")

// backup returns a backup, or restores the one that comes in.
func (w *Server) backup(ctx context.Context, kind byte, in *bufio.Reader, r *maintenanceResult) (from io.ReadCloser, err error) {
	if kind == frameBackup {
		from, r.Size, err = w.writer.Backup(ctx)
		return from, err
	}
	size, err := readResult(in, kind)
	if err != nil {
		return nil, err
	}
	return nil, w.restore(ctx, in, size)
}

// restore gives the writer a context that ends if the other side goes away.
func (w *Server) restore(ctx context.Context, in *bufio.Reader, size int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	backup, fill := io.Pipe()
	defer backup.Close()
	if !w.group.Go(func() {
		defer cancel()
		_, err := io.CopyN(fill, in, size)
		if _ = fill.CloseWithError(err); err == nil {
			_, _ = in.ReadByte() // nothing follows, so this waits for the end of the connection
		}
	}) {
		return net.ErrClosed
	}
	return w.writer.Restore(ctx, backup)
}

// Backup returns the writer's backup as one stream, and its size. The stream ends with ctx.
func (l *Client) Backup(ctx context.Context) (io.ReadCloser, int64, error) {
	conn, err := l.dialWriter(ctx, frameBackup)
	if err != nil {
		return nil, 0, err
	}
	in := bufio.NewReaderSize(conn, 64<<10)
	size, err := readResult(in, frameBackup)
	if err != nil {
		_ = conn.Close()
		return nil, 0, err
	}
	return &backup{io.LimitReader(in, size), conn}, size, nil
}

// backup is a backup on its way from the writer.
type backup struct {
	io.Reader
	io.Closer
}

// Restore brings a backup of that size to the writer. After an error that is no *wire.Error, the
// backup may still be restored.
func (l *Client) Restore(ctx context.Context, backup io.Reader, size int64) error {
	conn, err := l.dialWriter(ctx, frameRestore)
	if err != nil {
		return err
	}
	defer conn.Close()
	answer := make(chan error, 1)
	if !l.cfg.Group.Go(func() {
		_, err := readResult(bufio.NewReader(conn), frameRestore)
		_ = conn.Close() // the writer may refuse a backup before it has all of it
		answer <- err
	}) {
		return net.ErrClosed
	}
	out := bufio.NewWriterSize(progressConn{conn}, 64<<10)
	_ = sendFrame(out, frameRestore, maintenanceResult{Size: size}) // Flush returns the error
	_, broken := io.CopyN(out, backup, size)
	if out.Flush() == nil && broken != nil {
		_ = conn.Close()
		<-answer
		return wire.Errorf(wire.BadRequest, "the backup is incomplete or damaged, and nothing was changed: send it again, or use another copy of the file")
	}
	return <-answer // after a failure to write, the answer says why
}

// dialWriter connects to the writer. The connection ends with ctx.
func (l *Client) dialWriter(ctx context.Context, first byte) (net.Conn, error) {
	conn, err := l.dial(l.Writer())
	if err != nil {
		return nil, wire.Errorf(wire.Unavailable, "the writer of the stored conversations cannot be reached: %v", err)
	}
	out := bufio.NewWriter(progressConn{conn})
	if err := errors.Join(writeBlock(out, first, nil), out.Flush()); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	return conn, nil
}
