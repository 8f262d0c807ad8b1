package hold

import (
	"bytes"
	"io"
	"net/http"
	"sync"
)

// maxRecordedBody is how much of a body without GetBody is remembered, so that it can be sent to the next holder.
const maxRecordedBody = 64 << 10

// recordedBody lets a body without GetBody be sent more than once. It reads nothing ahead, so uploads stream, and
// Expect: 100-continue works.
type recordedBody struct {
	source io.Reader
	close  func() // closes source once

	mu       sync.Mutex
	recorded []byte
	overflow bool  // recorded lacks something that was read
	reading  bool  // an attempt waits for source, and would take bytes from the next one
	end      error // of source; nil: it has more
	inUse    bool  // an attempt has not closed its reader yet
	isLast   bool  // no attempt follows
}

func recordBody(source io.ReadCloser) *recordedBody {
	return &recordedBody{source: source, close: sync.OnceFunc(func() { _ = source.Close() })} // net/http ignores that error too
}

// reader returns the body for an attempt. It fails as http.Request.GetBody may.
func (b *recordedBody) reader() (io.ReadCloser, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.overflow || b.reading {
		return nil, errNotBegun
	}
	b.inUse = true
	return struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(b.recorded), b), b}, nil
}

func (b *recordedBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	end := b.end
	b.reading = end == nil
	b.mu.Unlock()
	if end != nil {
		return 0, end
	}
	n, err := b.source.Read(p)
	b.mu.Lock()
	if b.overflow = b.overflow || b.isLast || len(b.recorded)+n > maxRecordedBody; b.overflow {
		b.recorded = nil
	} else {
		b.recorded = append(b.recorded, p[:n]...)
	}
	b.end, b.reading = err, false
	b.mu.Unlock()
	if err != nil {
		b.close()
	}
	return n, err
}

// Close ends an attempt's use of the body.
func (b *recordedBody) Close() error {
	b.mu.Lock()
	b.inUse = false
	unused := b.isLast
	b.mu.Unlock()
	if unused {
		b.close()
	}
	return nil
}

// finish follows the last attempt. After a response, that attempt may still be sending.
func (b *recordedBody) finish(resp *http.Response) {
	b.mu.Lock()
	b.isLast = true
	unused := !b.inUse || resp == nil
	b.mu.Unlock()
	if unused {
		b.close()
	}
}
