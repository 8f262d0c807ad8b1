package faults

import (
	"encoding/hex"
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	gatewayIDBytes   = 16
	gatewayHeartbeat = 30 * time.Second
)

// gatewayDevice speaks the protocol of docs/examples/gateway, and connects to random instances.
//
// Two rules make its history exact. It opens a connection beside another one only after that one has got a
// command. The gateway therefore took the older one first, which nothing else in the protocol would show. And
// before it records a command, it reads what waits in its older connections, so a reader that is scheduled
// late does not look like a second session.
type gatewayDevice struct {
	name      string
	instances []*gatewayInstance
	readers   *sync.WaitGroup

	visited sync.Mutex // held by the one caller that sends to the device

	mu       sync.Mutex
	random   *rand.Rand
	away     bool
	opened   int
	dropped  []*gatewayConnection // that the gateway has closed although the device had no newer one
	failures int                  // connections in a row that were lost early
	open     []*gatewayConnection // oldest first
	history  gatewayHistory
}

// gatewayConnection is guarded by its device's mutex.
type gatewayConnection struct {
	*net.TCPConn
	raw              syscall.RawConn
	number, instance int
	opened, closed   time.Time
	unread           []byte
	commanded        bool
	dead             bool // it stays open, and answers nothing
}

func (c *gatewayConnection) send(frame []byte) {
	_, _ = c.Write(append([]byte{byte(len(frame) >> 8), byte(len(frame))}, frame...)) // the reader notices a failure
}

// fill reads what the kernel has, without waiting. It reports whether the connection has ended.
func (c *gatewayConnection) fill() (ended bool) {
	err := c.raw.Control(func(fd uintptr) {
		var buffer [256]byte
		for {
			n, err := syscall.Read(int(fd), buffer[:])
			if n <= 0 {
				ended = !errors.Is(err, syscall.EAGAIN)
				return
			}
			c.unread = append(c.unread, buffer[:n]...)
		}
	})
	return ended || err != nil
}

// nextFrame returns nil if no frame is complete.
func (c *gatewayConnection) nextFrame() (frame []byte) {
	if len(c.unread) < 2 {
		return nil
	}
	if end := 2 + int(c.unread[0])<<8 + int(c.unread[1]); end <= len(c.unread) {
		frame, c.unread = c.unread[2:end], c.unread[end:]
	}
	return frame
}

// arrive connects the device, which then reconnects whenever it loses its newest connection.
func (d *gatewayDevice) arrive() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.away = false
	d.connectLocked()
}

// leave closes all connections until the next call of arrive.
func (d *gatewayDevice) leave() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.away = true
	for _, c := range d.open {
		_ = c.Close()
	}
	d.open = nil
}

// move opens a new connection, and leaves it to the gateway to close the old one.
func (d *gatewayDevice) move(oldIsDead bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if last := len(d.open) - 1; last >= 0 && d.open[last].commanded {
		d.open[last].dead = oldIsDead
		d.connectLocked()
	}
}

func (d *gatewayDevice) connectLocked() {
	d.opened++
	c := &gatewayConnection{number: d.opened, instance: balance(d.instances, d.random), opened: time.Now()}
	conn, err := net.DialTimeout("tcp", d.instances[c.instance].devices, time.Second)
	if err != nil {
		d.redialLocked(c)
		return
	}
	c.TCPConn = conn.(*net.TCPConn)
	c.raw, _ = c.SyscallConn() // fails only without a connection
	c.send([]byte(d.name))
	d.open = append(d.open, c)
	d.readers.Go(func() { d.read(c) })
}

// redialLocked replaces a lost connection, unless the device has left or has a newer one by then. The random delay
// is below a second at first, and grows to eight.
func (d *gatewayDevice) redialLocked(lost *gatewayConnection) {
	if lost.commanded || time.Since(lost.opened) > gatewayHeartbeat {
		d.failures = 0
	}
	limit := time.Second << min(d.failures, 3)
	d.failures++
	time.AfterFunc(time.Duration(d.random.Int64N(int64(limit))), func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if !d.away && d.opened == lost.number {
			d.connectLocked()
		}
	})
}

// read serves a connection until it ends.
func (d *gatewayDevice) read(c *gatewayConnection) {
	for {
		_ = c.SetReadDeadline(time.Now().Add(gatewayHeartbeat))
		// The callback must not wait for the mutex, whose holder may be waiting in Close for the callback.
		err := c.raw.Read(func(fd uintptr) bool {
			_, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK)
			return !errors.Is(err, syscall.EAGAIN)
		})
		if errors.Is(err, os.ErrDeadlineExceeded) {
			c.send(nil)
		} else if ended := d.receive(c); ended {
			return
		}
	}
}

// receive handles what has arrived on a connection, after what had arrived on the older ones.
func (d *gatewayDevice) receive(c *gatewayConnection) (ended bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	ended = c.fill()
	for _, older := range d.open {
		if older.number < c.number {
			older.fill() // its own reader notices its end
			d.answerLocked(older)
		}
	}
	d.answerLocked(c)
	if ended {
		_ = c.Close()
		d.open = slices.DeleteFunc(d.open, func(other *gatewayConnection) bool { return other == c })
		if !d.away && d.opened == c.number {
			c.closed = time.Now()
			d.dropped = append(d.dropped, c)
		}
		d.redialLocked(c)
	}
	return ended
}

func (d *gatewayDevice) answerLocked(c *gatewayConnection) {
	for frame := c.nextFrame(); frame != nil; frame = c.nextFrame() {
		id, text := frame[:gatewayIDBytes], string(frame[gatewayIDBytes:])
		c.commanded = true
		d.history.arrivals = append(d.history.arrivals, gatewayArrival{
			text: text, id: hex.EncodeToString(id), connection: c.number, instance: c.instance,
			opened: c.opened, at: time.Now(), ignored: c.dead,
		})
		if !c.dead {
			c.send(slices.Concat(id, []byte(gatewayAnswer(text))))
		}
	}
}

// localAddrs returns the address of each open connection.
func (d *gatewayDevice) localAddrs() (addrs []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.open {
		addrs = append(addrs, c.LocalAddr().String())
	}
	return addrs
}

// record adds a command whose caller has just returned.
func (d *gatewayDevice) record(c gatewayCommand) {
	c.returned = time.Now()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.history.commands = append(d.history.commands, c)
}

// snapshot returns the history so far, which only grows.
func (d *gatewayDevice) snapshot() gatewayHistory {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.history
}
