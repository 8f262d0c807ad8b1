package direct

import (
	"errors"
	"sync"
)

// Socket is the connection below a Gate.
type Socket interface {
	// WriteNow writes what there is room for. It neither waits nor reports an error.
	WriteNow(b []byte) int
	// WriteAll waits until b is written. With resumed, b has waited in the Gate.
	WriteAll(b []byte, resumed bool) (int, error)
}

// Gate passes all writes to one socket. Between Begin and End none of them waits: the Gate keeps what the
// socket has no room for. That includes the writes of other goroutines, such as a pong of WebSocket,
// because they hold locks that the direct write needs. The zero value is ready.
type Gate struct {
	mu      sync.Mutex // held during a write, also while it waits
	rest    *rest      // nil: all has been written
	hurried bool       // between Begin and End
	touched bool       // a byte has left since Begin
}

// rest is what must be written before anything else.
type rest struct {
	b   []byte
	err error // b is given up, and all writes fail
}

// maxRest is far more than a direct write with its encryption. Only a flood of pings reaches it.
const maxRest = 16 * MaxBytes

var errRestFull = errors.New("the peer asks for answers that it does not read")

// Begin reports whether writes can do without waiting. If so, End must follow.
func (g *Gate) Begin() bool {
	if !g.mu.TryLock() {
		return false
	}
	defer g.mu.Unlock()
	if g.rest != nil {
		return false
	}
	g.hurried, g.touched = true, false
	return true
}

// End reports whether all has been written. Otherwise a goroutine that may wait must call Flush.
func (g *Gate) End() (complete bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.hurried = false
	return g.rest == nil
}

// Write writes b after all earlier bytes.
func (g *Gate) Write(to Socket, b []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.hurried {
		if err := g.flushLocked(to); err != nil {
			return 0, err
		}
		return to.WriteAll(b, false)
	}
	n := 0
	if g.rest == nil {
		n = to.WriteNow(b)
		g.touched = g.touched || n > 0
		if n == len(b) {
			return n, nil
		}
		g.rest = new(rest)
	}
	if len(g.rest.b) > maxRest {
		g.rest.err = errRestFull
		return 0, errRestFull
	}
	g.rest.b = append(g.rest.b, b[n:]...)
	return len(b), nil
}

// Flush waits until the kept bytes are written, and reports whether any byte has left since Begin. After
// an error the others never leave, and later writes fail.
func (g *Gate) Flush(to Socket) (touched bool, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	err = g.flushLocked(to)
	return g.touched, err
}

// Discard allows writes again after Flush has failed. The peer must not miss the bytes that were kept.
func (g *Gate) Discard() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.rest = nil
}

func (g *Gate) flushLocked(to Socket) error {
	if g.rest == nil {
		return nil
	}
	if g.rest.err != nil {
		return g.rest.err
	}
	n, err := to.WriteAll(g.rest.b, true)
	g.touched = g.touched || n > 0
	g.rest = nil
	if err != nil {
		g.rest = &rest{err: err}
	}
	return err
}
