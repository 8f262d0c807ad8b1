package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"time"
)

// These are the parts of the binary form that a holder needs. docs/reference/protocol.md and node/hold/PROTOCOL.md have all.
const (
	typeLogin, typeWelcome, typeSend, typeDeliver, typeAck, typeResult = 1, 2, 4, 5, 6, 7
	typeWaiting, typeKick, typeBye, typeSlot                           = 3, 10, 12, 45

	keyClient, keyInstance, keyAttempt, keyVersion, keyIfFree, keySlots, keyReceipts = 1, 5, 6, 18, 32, 120, 134

	flagInstance, flagCode = 1, 8
	ackOwner               = 1
	emptyMap               = 0xa0
	codeDelivered          = 1
	idEnd                  = 15 // of the fixed header; the numbers of the flags follow

	loginWindow = 5_000
)

// client is a connection in the binary form.
type client struct {
	conn  net.Conn
	in    *bufio.Reader
	frame []byte // the reader's buffer
}

// dialClient returns once the node has welcomed the client. The connection has a deadline.
func dialClient(addr string, l login, readBuffer int) (*client, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	c := &client{conn: conn, in: bufio.NewReaderSize(conn, readBuffer)}
	_ = conn.SetDeadline(time.Now().Add(patience)) // a failure shows in the next read
	if _, err = conn.Write(appendFrame(nil, 0, l.frame())); err == nil {
		err = c.readWelcomes(1)
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return c, nil
}

// login has the fields of that frame. id has fewer than 24 bytes, and attempt is below 24.
type login struct {
	id       string
	instance uint64
	attempt  byte
	flag     byte // the key of a field that is true, or 0
}

// frame writes a CBOR map. Like the SDKs, it offers receipts.
func (l login) frame() []byte {
	const mapOf, textOf, byteFollows, eightBytesFollow = 0xa0, 0x60, 0x18, 0x1b
	f := append([]byte{typeLogin, mapOf + 5, keyClient, textOf + byte(len(l.id))}, l.id...)
	f = binary.BigEndian.AppendUint64(append(f, keyInstance, eightBytesFollow), l.instance|1<<63)
	f = append(f, keyAttempt, l.attempt, keyVersion, 1, byteFollows, keyReceipts, 1)
	if l.flag != 0 {
		f[1]++
		f = append(f, byteFollows, l.flag, 1)
	}
	return f
}

// holding describes the ids of a server.
type holding struct {
	server, count int
	instances     uint64 // that of the first id; the others follow
	attempt       byte   // 1, and one more for each reconnect
}

// holder is a connection with a slot for each id of one server. It sends a receipt for every message. Like the client of
// NATS, it has one reader, and one writer that takes all frames that have gathered.
type holder struct {
	*client
	wake    chan struct{} // of the writer; capacity 1
	broken  context.Context
	fail    context.CancelCauseFunc
	running sync.WaitGroup

	mu      sync.Mutex
	out     []byte
	counter uint64
	results map[uint64]chan uint16 // by message id
	answers map[uint32]chan byte   // by slot: the type of the frame that answers a login or a bye
}

func dialHolder(addr string, ids holding) (*holder, error) {
	c, err := dialClient(addr, login{id: fresh(), instance: rand.Uint64(), attempt: 1, flag: keySlots}, 64<<10)
	if err != nil {
		return nil, err
	}
	h := &holder{client: c, wake: make(chan struct{}, 1), results: map[uint64]chan uint16{}, answers: map[uint32]chan byte{}}
	h.broken, h.fail = context.WithCancelCause(context.Background())
	h.running.Go(func() { h.fail(h.writeAll()) })
	if err := h.holdAll(ids); err != nil {
		h.close()
		return nil, err
	}
	_ = h.conn.SetDeadline(time.Time{}) // messages have their own
	h.running.Go(func() { h.fail(h.readAll()) })
	return h, nil
}

func (h *holder) close() {
	h.fail(net.ErrClosed)
	_ = h.conn.Close() // the measurement is over
	h.running.Wait()
}

func (h *holder) holdAll(ids holding) error {
	for i := range ids.count {
		l := login{id: heldID(ids.server, i), instance: ids.instances + uint64(i), attempt: ids.attempt}
		if ids.attempt > 1 {
			l.flag = keyIfFree
		}
		h.write(uint32(i+1), l.frame())
		if i < loginWindow {
			continue
		}
		if err := h.readWelcomes(1); err != nil {
			return err
		}
	}
	return h.readWelcomes(min(ids.count, loginWindow))
}

func (c *client) readWelcomes(count int) error {
	for count > 0 {
		switch _, f, err := c.read(); {
		case err != nil:
			return err
		case f[0] == typeWelcome:
			count--
		case f[0] != typeWaiting:
			return fmt.Errorf("a login was answered with %q", f)
		}
	}
	return nil
}

// send sends a message as a random id, and waits for its recipient's receipt.
func (h *holder) send(ctx context.Context, to string, payload []byte) error {
	result := make(chan uint16, 1)
	f := append(make([]byte, 0, idEnd+len(to)+len(payload)), typeSend, 0, ackOwner, 0, byte(len(to)), 0, 0)
	h.mu.Lock()
	h.counter++
	h.results[h.counter] = result
	f = append(append(binary.BigEndian.AppendUint64(f, h.counter), to...), payload...)
	h.writeLocked(uint32(1+rand.IntN(*heldIDs)), f)
	h.mu.Unlock()
	select {
	case code := <-result:
		if code != codeDelivered {
			return fmt.Errorf("a message to %s has the result %d", to, code)
		}
		return nil
	case <-h.broken.Done():
		return context.Cause(h.broken)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// exchange sends a login or a bye, and waits for an answer of that type.
func (h *holder) exchange(slot uint32, f []byte, want byte) error {
	answer := make(chan byte, 1)
	h.mu.Lock()
	h.answers[slot] = answer
	h.writeLocked(slot, f)
	h.mu.Unlock()
	select {
	case got := <-answer:
		if got != want {
			return fmt.Errorf("slot %d got a frame of type %d: want %d", slot, got, want)
		}
		return nil
	case <-h.broken.Done():
		return context.Cause(h.broken)
	case <-time.After(patience):
		return fmt.Errorf("slot %d got no answer", slot)
	}
}

// answer reports whether an exchange was waiting for a frame of that slot.
func (h *holder) answer(slot uint32, frameType byte) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	waiting, ok := h.answers[slot]
	if ok {
		delete(h.answers, slot)
		waiting <- frameType
	}
	return ok
}

func (h *holder) readAll() error {
	var ack []byte
	for {
		slot, f, err := h.read()
		switch {
		case err != nil:
			return err
		case f[0] == typeDeliver && len(f) >= idEnd+8: // the id and the instance are at the same places in both
			ack = append(append(ack[:0], typeAck, flagInstance, 0, 0, 0, 0, 0), f[idEnd-8:idEnd+8]...)
			h.write(slot, ack)
		case f[0] == typeResult && len(f) >= idEnd+2 && f[1] == flagCode:
			h.settle(binary.BigEndian.Uint64(f[idEnd-8:]), binary.BigEndian.Uint16(f[idEnd:]))
		case !h.answer(slot, f[0]):
			return fmt.Errorf("slot %d got the frame %q", slot, f)
		}
	}
}

func (h *holder) settle(id uint64, code uint16) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if result := h.results[id]; result != nil {
		delete(h.results, id)
		result <- code
	}
}

// read returns a frame that is not empty. It is valid until the next call.
func (c *client) read() (slot uint32, f []byte, err error) {
	const longest = 64 << 10
	head, err := c.in.Peek(4)
	if err != nil {
		return 0, nil, err
	}
	length := int(binary.BigEndian.Uint32(head))
	if length == 0 || length > longest {
		return 0, nil, errors.New("a frame has an impossible length")
	}
	c.frame = append(c.frame[:0], make([]byte, 4+length)...)
	if _, err := io.ReadFull(c.in, c.frame); err != nil {
		return 0, nil, err
	}
	if f = c.frame[4:]; f[0] == typeSlot && len(f) > 5 {
		return binary.BigEndian.Uint32(f[1:]), f[5:], nil
	}
	return 0, f, nil
}

func (h *holder) write(slot uint32, f []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.writeLocked(slot, f)
}

func appendFrame(out []byte, slot uint32, f []byte) []byte {
	if slot == 0 {
		return append(binary.BigEndian.AppendUint32(out, uint32(len(f))), f...)
	}
	out = binary.BigEndian.AppendUint32(out, uint32(5+len(f)))
	return append(binary.BigEndian.AppendUint32(append(out, typeSlot), slot), f...)
}

func (h *holder) writeLocked(slot uint32, f []byte) {
	h.out = appendFrame(h.out, slot, f)
	select {
	case h.wake <- struct{}{}:
	default:
	}
}

func (h *holder) writeAll() error {
	var batch []byte
	for {
		select {
		case <-h.wake:
		case <-h.broken.Done():
			return nil
		}
		h.mu.Lock()
		batch, h.out = h.out, batch[:0]
		h.mu.Unlock()
		if _, err := h.conn.Write(batch); err != nil {
			return err
		}
	}
}
