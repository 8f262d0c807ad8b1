//go:build !unix

package transport

import (
	"io"
	"time"
)

// largestStep bounds the bytes of one write, so that its end shows progress.
const largestStep = 32 << 10

// systemWriter has the write deadline, because a write that has timed out cannot be continued.
type systemWriter struct{ overlappedWriter }

// step asks the session at each deadline, while the write goes on.
func (w *systemWriter) step(k *socket, b []byte) (int, error) {
	return w.Write(k.Conn, b[:min(len(b), largestStep)], func(waited time.Duration) bool {
		return k.session != nil && k.session.MayGoOn(waited)
	})
}

func (k *socket) SetWriteDeadline(t time.Time) error {
	k.writer.SetDeadline(t)
	return nil
}

func (k *socket) SetDeadline(t time.Time) error {
	k.writer.SetDeadline(t)
	return k.SetReadDeadline(t)
}

// reader returns k itself, because only Unix can wait for bytes without a buffer.
func (k *socket) reader() io.Reader { return k }

func (k *socket) read(b []byte) (int, error) { return k.Conn.Read(b) }
