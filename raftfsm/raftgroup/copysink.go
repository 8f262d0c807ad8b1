package raftgroup

import (
	"encoding/binary"
	"errors"
	"io"
)

// copySink is the sink of a member whose state is OnDisk. It passes anything longer than a mark to
// Copier.Stage, and writes only the mark that Stage returns. So a snapshot never holds a whole state.
type copySink struct {
	*snapSink
	copier Copier
	head   []byte // all that was written, until Stage runs

	pipe   *io.PipeWriter // to Stage, or nil
	staged chan struct{}  // closed once Stage has set the next fields, and snapSink.copied
	mark   uint64
	failed error
}

func (k *copySink) Write(b []byte) (int, error) {
	switch {
	case k.done || k.s.fail.closing.Load():
		return 0, ErrClosed
	case k.pipe != nil:
		return k.pipe.Write(b)
	}
	if k.head = append(k.head, b...); len(k.head) <= MarkSize {
		return len(b), nil
	}
	var r *io.PipeReader
	r, k.pipe = io.Pipe()
	k.staged = make(chan struct{})
	go func() {
		defer close(k.staged)
		k.mark, k.copied, k.failed = k.copier.Stage(r)
		r.CloseWithError(k.failed)
	}()
	if _, err := k.pipe.Write(k.head); err != nil {
		return 0, err
	}
	return len(b), nil
}

// endStage ends the input of Stage, with io.EOF if cause is nil, and waits for its result.
func (k *copySink) endStage(cause error) {
	if k.pipe != nil {
		k.pipe.CloseWithError(cause)
		<-k.staged
		k.head = binary.BigEndian.AppendUint64(nil, k.mark)
	}
}

func (k *copySink) Close() error {
	if k.done {
		return k.snapSink.Close()
	}
	if k.endStage(nil); k.failed != nil {
		k.err = k.failed
		return errors.Join(k.failed, k.snapSink.Cancel())
	}
	_, _ = k.snapSink.Write(k.head) // Close reports a failure
	return k.snapSink.Close()
}

func (k *copySink) Cancel() error {
	k.endStage(ErrClosed)
	return k.snapSink.Cancel()
}
