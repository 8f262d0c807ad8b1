package faults

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"time"

	"imroute/node/internal/mqtt/packet"
)

// thing is an MQTT client that keeps its half of the session as the standards demand. It does nothing
// between the calls of its one goroutine.
type thing struct {
	hello packet.Connect
	home  *Node // the only node that it uses. Nil: it moves
	// deliver gets each message that the protocol passes on. answered gets the PUBACK or PUBREC of a
	// publish.
	deliver  func(*packet.Publish)
	answered func(*packet.Publish, packet.Reason)

	conn          net.Conn // nil: not connected
	in            *bufio.Reader
	pinged, heard time.Time
	subscribed    bool // the last SUBSCRIBE is granted

	lastID   uint16
	flights  []*outgoing         // in the order of their first sending
	received map[uint16]struct{} // QoS 2 messages that await their PUBREL
}

// outgoing is a publish whose exchange is not over.
type outgoing struct {
	packet.Publish
	released bool
}

const (
	// thingPatience is how long a thing waits for any packet. It outlasts the lease of a dead node.
	thingPatience = 5 * time.Second
	thingPing     = 500 * time.Millisecond
)

// connect logs in, and repeats what was not finished. It reports whether the session was present.
func (t *thing) connect(ctx context.Context, c *Cluster, n *Node) (present bool, err error) {
	dial := c.dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	if t.conn, err = dial(ctx, "tcp", n.MQTT); err != nil {
		return false, err
	}
	t.in = bufio.NewReader(t.conn)
	t.send(&t.hello)
	p, err := t.read()
	ack, ok := p.(*packet.Connack)
	if !ok || ack.Reason != packet.Success {
		t.drop()
		return false, errors.Join(err, fmt.Errorf("the answer to CONNECT is %+v", p))
	}
	if !ack.SessionPresent || t.received == nil { // the answer to the first CONNECT may have been lost
		t.received = map[uint16]struct{}{}
	}
	for _, f := range t.flights {
		f.Dup = true
		if f.released {
			t.send(&packet.Ack{Kind: packet.PUBREL, PacketID: f.PacketID})
		} else {
			t.send(&f.Publish)
		}
	}
	return ack.SessionPresent, nil
}

// drop ends the connection without a word, if there is one.
func (t *thing) drop() {
	if t.conn != nil {
		_ = t.conn.Close()
		t.conn = nil
	}
}

// send writes a packet. The next read notices a failure.
func (t *thing) send(p packet.Packet) {
	_ = t.conn.SetWriteDeadline(time.Now().Add(thingPatience))
	if _, err := t.conn.Write(p.Append(nil, t.hello.Version)); err != nil {
		_ = t.conn.Close()
	}
}

func (t *thing) read() (packet.Packet, error) {
	_ = t.conn.SetReadDeadline(time.Now().Add(thingPatience))
	p, err := packet.Read(t.in, t.hello.Version, packet.FromServer, 1<<20)
	t.heard = time.Now()
	return p, err
}

func (t *thing) newID() uint16 {
	t.lastID = max(t.lastID+1, 1)
	return t.lastID
}

func (t *thing) publish(p packet.Publish) {
	p.PacketID = t.newID()
	t.flights = append(t.flights, &outgoing{Publish: p})
	t.send(&p)
}

// subscribe returns whether the server has granted QoS 2 for all filters. If not, the connection ends.
func (t *thing) subscribe(filters ...string) bool {
	p := &packet.Subscribe{PacketID: t.newID()}
	for _, f := range filters {
		p.Subscriptions = append(p.Subscriptions, packet.Subscription{Filter: f, QoS: 2})
	}
	t.subscribed = false
	t.send(p)
	for t.conn != nil && !t.subscribed {
		t.serve(time.Millisecond)
	}
	return t.subscribed
}

// serve answers the server for some time. It returns false if the connection has ended.
func (t *thing) serve(d time.Duration) bool {
	for until := time.Now().Add(d); t.conn != nil && time.Now().Before(until); {
		if time.Since(t.pinged) >= thingPing {
			t.pinged = time.Now()
			t.send(&packet.Pingreq{})
		}
		_ = t.conn.SetReadDeadline(time.Now().Add(min(time.Until(until), thingPing)))
		_, err := t.in.Peek(1)
		if errors.Is(err, os.ErrDeadlineExceeded) && time.Since(t.heard) < thingPatience {
			continue
		}
		var p packet.Packet
		if err == nil {
			p, err = t.read()
		}
		if err != nil || !t.handle(p) {
			t.drop()
		}
	}
	return t.conn != nil
}

// serveUntil answers the server until a callback has set done.
func (t *thing) serveUntil(ctx context.Context, done *bool) error {
	for !*done && t.conn != nil && ctx.Err() == nil {
		t.serve(10 * time.Millisecond)
	}
	if *done {
		return nil
	}
	return cmp.Or(ctx.Err(), errors.New("the connection has ended"))
}

// handle returns false if the connection must end.
func (t *thing) handle(p packet.Packet) bool {
	switch p := p.(type) {
	case *packet.Publish:
		t.receive(p)
	case *packet.Ack:
		t.acknowledged(p)
	case *packet.Suback:
		t.subscribed = !slices.ContainsFunc(p.Reasons, func(r packet.Reason) bool { return r != 2 })
		return t.subscribed
	case *packet.Disconnect:
		return false
	}
	return true
}

func (t *thing) receive(p *packet.Publish) {
	if _, repeat := t.received[p.PacketID]; !repeat || p.QoS < 2 {
		t.deliver(p)
	}
	switch p.QoS {
	case 1:
		t.send(&packet.Ack{Kind: packet.PUBACK, PacketID: p.PacketID})
	case 2:
		t.received[p.PacketID] = struct{}{}
		t.send(&packet.Ack{Kind: packet.PUBREC, PacketID: p.PacketID})
	}
}

func (t *thing) acknowledged(ack *packet.Ack) {
	if ack.Kind == packet.PUBREL {
		delete(t.received, ack.PacketID)
		t.send(&packet.Ack{Kind: packet.PUBCOMP, PacketID: ack.PacketID})
		return
	}
	i := slices.IndexFunc(t.flights, func(f *outgoing) bool { return f.PacketID == ack.PacketID })
	if i < 0 {
		return
	}
	f := t.flights[i]
	if ack.Kind != packet.PUBCOMP {
		t.answered(&f.Publish, ack.Reason)
	}
	if ack.Kind == packet.PUBREC && !ack.Reason.Failed() {
		f.released = true
		t.send(&packet.Ack{Kind: packet.PUBREL, PacketID: f.PacketID})
		return
	}
	t.flights = slices.Delete(t.flights, i, i+1)
}
