package mqtt

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/mqtt/persist"
	"imroute/node/internal/mqtt/sys"
	"imroute/node/internal/transport"
)

// conn is one client's connection. It implements transport.Protocol.
//
// The locks are taken in the order inbound.mu, the session's, mu. So nothing calls the host with mu
// held.
type conn struct {
	// Fixed after construction.
	server *Server
	via    *Listener
	host   transport.ProtocolSession
	node   Node
	stream transport.ByteStream

	account *accounts.Account // fixed by Identify; nil: a token, a certificate or the webhook names the client
	device  bool              // likewise: it has an account, or a certificate names it

	// Fixed once the client is welcome.
	terms
	hello   *packet.Connect  // nil from then on
	preview *persist.Preview // likewise
	meter   *sys.Meter       // nil unless the client was identified
	memory  *wire.Room       // memory that the tenant's sessions share
	session *persist.Session // nil: the store has nothing of this connection
	said    *said            // nil if the CONNECT had neither a user name nor a will

	// Owned by the read goroutine.
	reader     reader
	header     packet.Header // of the packet that Await has read
	body       []byte
	broken     error         // instead of a packet
	maxPayload int           // bytes
	in         *inbound      // nil until the client publishes
	refusal    packet.Reason // see refuse
	noWill     bool          // the client has disconnected normally
	expiry     uint32        // of the session, in seconds
	changes    *changes      // may be nil if none is queued

	// Owned by the goroutine of changes while that runs, and otherwise by the read goroutine.
	reporter  *reporter  // nil until the client subscribes to the node's $SYS topics
	postponed *postponed // nil while the table had space for all subscriptions

	excuse  excuse
	counter atomic.Uint64 // numbers the client's messages and requests

	mu       sync.Mutex
	subs     subscriptions
	out      outbound
	scanner  *scanner                      // nil until a subscription asks for retained messages
	results  map[uint64]func(wire.Outcome) // by the id of a frame that was given to the host
	requests *requests                     // nil until the client names a response topic

	recipients *recipients // guarded by mu; nil until the client sends a direct message with QoS 0
}

// terms are what the client has asked for in its CONNECT.
type terms struct {
	version       packet.Version // 0: the client does not speak MQTT
	v31           bool           // the client speaks MQTT 3.1, and version is that of 3.1.1
	noProblemInfo bool
	bridge        bool   // the client is another broker
	persistent    bool   // the session outlives the connection
	keepAlive     uint16 // seconds
	maxPacket     uint32 // bytes; 0: no limit
}

// maxConnect limits a CONNECT in bytes. Each of its five fields may have 64 KiB.
const maxConnect = 384 << 10

// NewConn returns the protocol for a connection that has come through a listener.
func (s *Server) NewConn(via *Listener, stream transport.ByteStream, host transport.ProtocolSession, node Node) transport.Protocol {
	return &conn{
		server: s, via: via, host: host, node: node, stream: stream,
		reader: reader{from: stream.Reader(), limit: maxConnect, only: packet.CONNECT, memory: s.logins},
		out:    outbound{paused: true},
	}
}

// minPacket is the least that the limit of packets can be. Subscriptions must fit.
const minPacket = 1 << 10

func (c *conn) Limit(maxPayload int, memory *wire.Room) {
	c.maxPayload, c.memory = maxPayload, memory
	limit := max(maxPayload, minPacket)
	if c.version == packet.V311 { // such a client cannot be told, so the topic does not count
		limit += packet.MaxHeader + packet.MaxString + 4
		c.reader.skips = true
	}
	c.reader.lax = c.v31
	c.reader.setLimits(limit, memory)
	c.previewSession()
}

func (c *conn) Release() { c.reader.release() }

// Idle is one and a half times the keep-alive, as both standards demand.
func (c *conn) Idle() time.Duration {
	if c.keepAlive == 0 {
		return 0
	}
	return time.Duration(c.keepAlive)*1500*time.Millisecond + c.excuse.length()
}

func (c *conn) Await() (err error) {
	c.body = nil // an idle connection must not keep the buffer alive
	c.header, c.body, err = c.reader.next()
	if _, refused := errors.AsType[*packet.Error](err); refused {
		c.broken = err // CONNACK may still have to come first
		return nil
	}
	if err != nil {
		_ = c.awaitChanges() // a client may subscribe and leave at once
	}
	return err
}

func (c *conn) Handle() *wire.Error {
	c.excuse.heard()
	if c.header.Type == packet.PUBLISH || c.header.Type == packet.DISCONNECT {
		if why := c.awaitChanges(); why != nil {
			return why
		}
	}
	why := c.dispatch()
	if why != nil {
		_ = c.awaitChanges() // earlier packets get their answers first
	}
	return why
}

func (c *conn) dispatch() *wire.Error {
	if c.broken != nil {
		return c.violated(c.broken)
	}
	c.meter.In.Count(c.header.Total(), c.header.Type == packet.PUBLISH)
	switch c.header.Type {
	case packet.PUBLISH:
		return c.onPublish()
	case packet.PUBACK, packet.PUBREC, packet.PUBREL, packet.PUBCOMP:
		return c.onAck()
	case packet.CONNECT:
		return c.refuse(packet.ProtocolError, "a second CONNECT: one connection carries one session")
	}
	p, err := packet.Decode(c.header, c.body, c.version, packet.FromClient)
	if err != nil {
		return c.violated(err)
	}
	switch p := p.(type) {
	case *packet.Subscribe:
		c.host.Rest()
		return c.onSubscribe(p)
	case *packet.Unsubscribe:
		return c.onUnsubscribe(p)
	case *packet.Pingreq:
		c.send(pingresp)
		c.trimFlights()
		c.host.Rest()
		return nil
	case *packet.Disconnect:
		return c.onDisconnect(p)
	}
	return c.refuse(packet.ProtocolError, "%s is out of place: this connection has no authentication method", p.Type())
}

var pingresp = new(packet.Pingresp).Append(nil, packet.V5)

func (c *conn) onAck() *wire.Error {
	var ack packet.Ack
	if err := packet.DecodeAck(&ack, c.header, c.body, c.version, packet.FromClient); err != nil {
		return c.violated(err)
	}
	switch ack.Kind {
	case packet.PUBREL:
		return c.onRelease(ack.PacketID)
	case packet.PUBREC:
		c.onReceived(ack.PacketID, ack.Reason)
	default:
		c.endFlight(ack.PacketID, ack.Kind)
	}
	return nil
}

func (c *conn) onDisconnect(p *packet.Disconnect) *wire.Error {
	expiry := p.SessionExpiry.Or(c.expiry)
	if c.expiry == 0 && expiry != 0 {
		return c.refuse(packet.ProtocolError, "DISCONNECT cannot give an expiry to a session that had none")
	}
	c.expiry = c.server.limitExpiry(expiry)
	if p.Reason == packet.Success {
		c.noWill = true
	}
	return &wire.Error{Code: wire.Bye}
}

func (c *conn) End(unwritten []transport.Outbound) {
	_ = c.awaitChanges()
	c.passOn(unwritten)
	c.awaitStored() // a client may publish and leave at once, and its will comes last
	c.stopScanner()
	c.stopWatchingWindow()
	c.stopCounting()
	c.forgetCertificate()
	c.postponed.stop()
	c.leaveForbiddenShares()
	if c.session != nil {
		c.session.Close(c.leavesWill(), c.expiry)
	}
}

func (c *conn) Notice(f *wire.Frame) bool {
	switch f.Type {
	case wire.TypeResult:
		c.onResult(f)
	case wire.TypePresence:
		return c.onPresence(f)
	case wire.TypeLeave: // MQTT cannot end one subscription, and the client must not wait in vain
		c.host.Close(f.Code, fmt.Sprintf("the subscription to %q has ended: %s", f.To, f.Text))
	case wire.TypeGoaway: // MQTT cannot ask a client to go
		c.host.Close(f.Code, "this node sends its clients elsewhere")
	}
	return true
}

// nextID returns the id for a message or a request. It is never 1, which is the id of all messages
// that have a key instead.
func (c *conn) nextID() uint64 { return c.counter.Add(1) + 1 }

// upcomingID returns what nextID returns next, unless another goroutine comes first.
func (c *conn) upcomingID() uint64 { return c.counter.Load() + 2 }

// expectResult calls f with the result of the frame that has this id.
func (c *conn) expectResult(id uint64, f func(wire.Outcome)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.results == nil {
		c.results = map[uint64]func(wire.Outcome){}
	}
	c.results[id] = f
}

func (c *conn) onResult(f *wire.Frame) {
	c.mu.Lock()
	expected, topic := c.results[f.ID], c.recipients.topicOf(f.ID)
	delete(c.results, f.ID)
	if len(c.results) == 0 {
		c.results = nil
	}
	c.mu.Unlock()
	if expected != nil {
		expected(wire.Outcome{Code: f.Code, Text: f.Text})
	} else { // of a direct message with QoS 0
		c.reportOutcome(topic, wire.Outcome{Code: f.Code, Text: f.Text})
	}
}

// fits reports whether the client takes a packet of this size.
func (c *conn) fits(size int) bool { return c.maxPacket == 0 || int64(size) <= int64(c.maxPacket) }

// encode encodes p after dst. If the client does not take so many bytes, encode empties the given
// texts of p one after the other. If that does not help, the standard has the packet dropped.
func (c *conn) encode(dst []byte, p packet.Packet, optional ...*string) []byte {
	packet.MakeSafe(p)
	for {
		out := p.Append(dst, c.version)
		switch {
		case c.fits(len(out) - len(dst)):
			return out
		case len(optional) == 0:
			return dst
		}
		*optional[0] = ""
		optional = optional[1:]
	}
}

// reply sends a packet that is no message.
func (c *conn) reply(p packet.Packet, optional ...*string) {
	if b := c.encode(make([]byte, 0, 8), p, optional...); len(b) > 0 {
		c.send(b)
	}
}

// send is reply for a packet that is encoded.
func (c *conn) send(b []byte) {
	c.meter.Out.Count(len(b), false)
	c.host.Reply(b)
}

// replyAck sends one of the four acknowledgements. text explains a failure.
func (c *conn) replyAck(kind packet.Type, id uint16, reason packet.Reason, text string) {
	ack := &packet.Ack{Kind: kind, PacketID: id, Reason: reason, ReasonString: c.problem(text)}
	c.reply(ack, &ack.ReasonString)
}
