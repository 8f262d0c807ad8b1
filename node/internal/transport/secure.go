package transport

import (
	"crypto/tls"
	"fmt"
	"net"
	"sync"
	"sync/atomic"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/overload"
)

// Encryption is how a listener speaks TLS.
type Encryption struct {
	Config     *tls.Config    // nil: it does not
	RecordSize int            // most bytes of data in a record, for all clients; 0: MaxRecord
	Gate       *overload.Gate // orders the handshakes; nil: they do not wait
}

// The range of the bytes of data in a TLS record that a client can ask for.
const (
	MinRecord = 64
	MaxRecord = 16 << 10
)

const (
	// sealedAtOnce is how many bytes are encrypted for one write to the socket. Full records of them
	// fit into a buffer of 64 KiB.
	sealedAtOnce = 60 << 10

	// recordOverhead is what a record with AES-GCM has beside its data. Older ciphers need more.
	recordOverhead = 29

	// firstRecord is about the size of the first records that package tls makes.
	firstRecord = 1 << 10
)

// errTorn is the error of a write after one that has lost records.
var errTorn = fmt.Errorf("an earlier write has failed: %w", net.ErrClosed)

// secure is TLS over a socket. It encrypts into a borrowed buffer and then writes that, so small
// records cost no more system calls than large ones.
type secure struct {
	*tls.Conn
	below   records
	writing sync.Mutex  // held during Write; taken before the locks of Conn
	heard   atomic.Bool // something was read, so the handshake is complete
}

// records is the connection that package tls uses.
type records struct {
	*socket
	hello *helloReader                   // owned by the handshake; nil once the ClientHello has passed
	turns atomic.Pointer[handshakeTurns] // nil after the handshake

	mu       sync.Mutex   // held during a write to the socket
	gathered *wire.Buffer // nil: records go straight to the socket
	size     int32        // most bytes of data in a record; fixed after the handshake
	failed   bool
}

func newSecure(k *socket, e Encryption) *secure {
	c := &secure{below: records{socket: k, hello: new(helloReader), size: MaxRecord}}
	if e.RecordSize > 0 {
		c.below.size = int32(e.RecordSize)
	}
	if e.Gate != nil {
		c.below.turns.Store(&handshakeTurns{gate: e.Gate})
	}
	c.Conn = tls.Server(&c.below, e.Config)
	return c
}

func (c *secure) Read(b []byte) (int, error) {
	if err := c.handshake(); err != nil {
		return 0, err
	}
	n, err := c.Conn.Read(b)
	if n > 0 && !c.heard.Load() {
		c.heard.Store(true)
	}
	return n, err
}

// Write returns how many bytes may have left. After an error, no write succeeds.
func (c *secure) Write(b []byte) (n int, err error) {
	if err := c.handshake(); err != nil {
		return 0, err
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	for n < len(b) && err == nil {
		var more int
		more, err = c.writePart(b[n:min(n+sealedAtOnce, len(b))])
		if n += more; err == nil && n < len(b) {
			err = c.below.resume()
		}
	}
	return n, err
}

func (c *secure) writePart(b []byte) (int, error) {
	size := int(c.below.size)
	c.below.gather(len(b) + (len(b)/min(size, firstRecord)+1)*recordOverhead)
	var err error
	for at := 0; at < len(b) && err == nil; at += size {
		_, err = c.Conn.Write(b[at:min(at+size, len(b))])
	}
	n, flushed := c.below.flush()
	if err == nil {
		err = flushed
	}
	return min(n, len(b)), err // a record is longer than its data
}

func (r *records) Read(b []byte) (int, error) {
	turns := r.turns.Load()
	turns.end()
	n, err := r.socket.Read(b)
	if n == 0 {
		return 0, err
	}
	if r.hello != nil {
		asked, done := r.hello.read(b[:n])
		if !done {
			return n, err
		}
		r.hello, r.size = nil, min(r.size, int32(asked))
	}
	if err := turns.begin(r.socket); err != nil {
		return 0, err
	}
	return n, err
}

// Write also takes what package tls writes by itself: the handshake, alerts and new keys.
func (r *records) Write(b []byte) (int, error) {
	r.turns.Load().end()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.gathered == nil {
		return r.writeLocked(b)
	}
	if all := r.gathered.B; len(b) > cap(all)-len(all) {
		larger := wire.GetBuffer(len(all) + len(b))
		larger.B = append(larger.B[:0], all...)
		r.gathered.Release()
		r.gathered = larger
	}
	r.gathered.B = append(r.gathered.B, b...)
	return len(b), nil
}

// gather keeps records of about size bytes in memory until flush.
func (r *records) gather(size int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.gathered = wire.GetBuffer(size)
	r.gathered.B = r.gathered.B[:0]
}

func (r *records) flush() (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.gathered
	r.gathered = nil
	defer all.Release()
	return r.writeLocked(all.B)
}

func (r *records) writeLocked(b []byte) (int, error) {
	if r.failed {
		return 0, errTorn
	}
	n, err := r.socket.Write(b)
	r.failed = err != nil
	return n, err
}
