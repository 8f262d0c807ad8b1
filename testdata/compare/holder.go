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

// These are the parts of the binary form that a holder needs. docs/reference/protocol.md and slots.md have all.
const (
	typeLogin, typeWelcome, typeSend, typeDeliver, typeAck, typeResult, typeSlot = 1, 2, 4, 5, 6, 7, 45

	keyClient, keyInstance, keyAttempt, keyVersion, keySlots = 1, 5, 6, 18, 120

	flagInstance, flagCode = 1, 8
	ackClient              = 2
	codeDelivered          = 1
	idEnd                  = 15 // of the fixed header; the numbers of the flags follow

	loginWindow = 5_000
)

// holder is a connection with a slot for each id of one server. It acknowledges every message. Like the client of
// NATS, it has one reader, and one writer that takes all frames that have gathered.
type holder struct {
	conn    net.Conn
	in      *bufio.Reader
	frame   []byte        // the reader's buffer
	wake    chan struct{} // of the writer; capacity 1
	broken  context.Context
	fail    context.CancelCauseFunc
	running sync.WaitGroup

	mu      sync.Mutex
	out     []byte
	counter uint64
	results map[uint64]chan uint16 // by message id
}

func dialHolder(addr string, server int) (*holder, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	h := &holder{conn: conn, in: bufio.NewReaderSize(conn, 64<<10), wake: make(chan struct{}, 1), results: map[uint64]chan uint16{}}
	h.broken, h.fail = context.WithCancelCause(context.Background())
	h.running.Go(func() { h.fail(h.writeAll()) })
	_ = conn.SetDeadline(time.Now().Add(2*time.Minute + *duration)) // a failure shows in the next read
	if err := h.holdAll(server); err != nil {
		h.close()
		return nil, err
	}
	h.running.Go(func() { h.fail(h.readAll()) })
	return h, nil
}

func (h *holder) close() {
	h.fail(net.ErrClosed)
	_ = h.conn.Close() // the measurement is over
	h.running.Wait()
}

func (h *holder) holdAll(server int) error {
	h.login(0, fmt.Sprint("server", server))
	if err := h.readWelcomes(1); err != nil {
		return err
	}
	for first := 0; first < *heldIDs; first += loginWindow {
		count := min(loginWindow, *heldIDs-first)
		for i := first; i < first+count; i++ {
			h.login(uint32(i+1), heldID(server, i))
		}
		if err := h.readWelcomes(count); err != nil {
			return err
		}
	}
	return nil
}

// login writes a CBOR map. id has fewer than 24 bytes.
func (h *holder) login(slot uint32, id string) {
	const mapOf, textOf, byteFollows, eightBytesFollow = 0xa0, 0x60, 0x18, 0x1b
	f := append([]byte{typeLogin, mapOf + 4, keyClient, textOf + byte(len(id))}, id...)
	f = binary.BigEndian.AppendUint64(append(f, keyInstance, eightBytesFollow), rand.Uint64()|1<<63)
	f = append(f, keyAttempt, 1, keyVersion, 1)
	if slot == 0 {
		f[1]++
		f = append(f, byteFollows, keySlots, 1)
	}
	h.write(slot, f)
}

func (h *holder) readWelcomes(count int) error {
	for range count {
		_, f, err := h.read()
		if err != nil {
			return err
		}
		if f[0] != typeWelcome {
			return fmt.Errorf("a login was answered with %q", f)
		}
	}
	return nil
}

// send sends a message as a random id, and waits until its recipient has acknowledged it.
func (h *holder) send(ctx context.Context, to string, payload []byte) error {
	result := make(chan uint16, 1)
	f := append(make([]byte, 0, idEnd+len(to)+len(payload)), typeSend, 0, ackClient, 0, byte(len(to)), 0, 0)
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
		default:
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
func (h *holder) read() (slot uint32, f []byte, err error) {
	const longest = 64 << 10
	head, err := h.in.Peek(4)
	if err != nil {
		return 0, nil, err
	}
	length := int(binary.BigEndian.Uint32(head))
	if length == 0 || length > longest {
		return 0, nil, errors.New("a frame has an impossible length")
	}
	h.frame = append(h.frame[:0], make([]byte, 4+length)...)
	if _, err := io.ReadFull(h.in, h.frame); err != nil {
		return 0, nil, err
	}
	if f = h.frame[4:]; f[0] == typeSlot && len(f) > 5 {
		return binary.BigEndian.Uint32(f[1:]), f[5:], nil
	}
	return 0, f, nil
}

func (h *holder) write(slot uint32, f []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.writeLocked(slot, f)
}

func (h *holder) writeLocked(slot uint32, f []byte) {
	if slot == 0 {
		h.out = binary.BigEndian.AppendUint32(h.out, uint32(len(f)))
	} else {
		h.out = binary.BigEndian.AppendUint32(h.out, uint32(5+len(f)))
		h.out = binary.BigEndian.AppendUint32(append(h.out, typeSlot), slot)
	}
	h.out = append(h.out, f...)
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
