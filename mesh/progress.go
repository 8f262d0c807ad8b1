package mesh

import (
	"errors"
	"os"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"imroute/mesh/wire"
)

// progressWait is how long an answer may stand still once the deadline of its call has passed.
const progressWait = 2 * time.Second

// readsStore reports whether the answer to a kind of call is a page of the store. On a slow link, each attempt
// to read it would time out, so an answer that is arriving outlasts the deadline.
func readsStore(kind wire.CallKind) bool {
	return kind == wire.CallHistory || kind == wire.CallSessions
}

// progressWriter extends a stream's deadline as long as bytes leave.
type progressWriter struct{ st *quic.Stream }

func (w progressWriter) Write(b []byte) (total int, err error) {
	for {
		n, err := w.st.Write(b[total:])
		total += n
		if n == 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return total, err
		}
		_ = w.st.SetWriteDeadline(time.Now().Add(progressWait))
	}
}

// progressReader extends a stream's deadline as long as bytes arrive.
type progressReader struct {
	st    *quic.Stream
	begun atomic.Bool // some byte has arrived
	last  time.Time   // when the latest one did
}

func (r *progressReader) Read(b []byte) (int, error) {
	n, err := r.st.Read(b)
	if n == 0 && r.begun.Load() && errors.Is(err, os.ErrDeadlineExceeded) {
		_ = r.st.SetReadDeadline(r.last.Add(progressWait))
		n, err = r.st.Read(b)
	}
	if n > 0 {
		r.last = time.Now()
		r.begun.Store(true)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			err = nil
		}
	}
	return n, err
}
