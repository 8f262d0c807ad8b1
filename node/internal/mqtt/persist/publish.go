package persist

import (
	"math"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
)

// Publication is a message for the store.
type Publication struct {
	Tenant  string
	Message *mqttmsg.Message
	// Epoch is that of the publisher's connection, or 0. With it, nothing of this connection is stored after
	// a message or a will of a later one.
	Epoch wire.Epoch
	// Halts says that the client repeats the message after wire.Full, so all later ones must fail too.
	Halts bool
	// Session is that of the publisher, or nil. With it, nothing of this connection is stored once a
	// later one has the session.
	Session *Session
	// PacketID is for QoS 2 in a persistent session. Until its Release, a Publish with the same id is a
	// repeat.
	PacketID uint16
	// Pins are kept with the packet id. See Session.Pins.
	Pins []filter.Pin
	// Shares have the names of their rows in the routing table. Those in Served get nothing from the
	// store. If there are any in Only, nobody else does, and nothing is retained.
	Served, Only []string
	// Mixed has up to MaxMixed shares that are left to the store although they have other members too.
	Mixed []string
}

// Unconnected is the Publication.Epoch of a publisher without a connection. It shuts out no connection of
// that client, and none shuts it out. Unlike with 0, its retained message goes live even if its node ends.
const Unconnected wire.Epoch = math.MaxUint64

// MaxMixed limits Publication.Mixed.
const MaxMixed = mqttstate.MaxMixed

// Published is what the store has made of a message.
type Published struct {
	At         uint64 // 0: the message was not for the store
	Matched    bool   // some stored session has it
	Dropped    bool   // the queue of some session had no space for it
	ForWebhook bool   // that session may be a webhook queue, whose full queue must refuse nothing
	Repeat     bool   // it was stored before, with the same At
	// Vacant has those of Publication.Mixed whose stored members have gone, so the caller must serve them.
	Vacant []string
}

func published(a mqttstate.Answer, mixed []string) Published {
	result := Published{At: a.At, Matched: a.Found, Dropped: a.Dropped, Repeat: a.Repeat}
	for i, share := range mixed {
		if a.At == 0 || a.Vacant>>i&1 != 0 {
			result.Vacant = append(result.Vacant, share)
		}
	}
	return result
}

// Publisher keeps the publishes of one connection in order. The zero value is ready.
type Publisher struct {
	mu       sync.Mutex
	open     []*publishing // the oldest first
	draining bool          // a goroutine calls the done of open
	failed   *wire.Error   // a publish is in doubt, and so are all later ones
	reported bool          // the caller knows of that
	fenced   bool          // the store has taken a message, and so shuts out former connections
	stream   *stream       // of the publishes that the writer has not answered
	sent     int           // how many these are
}

// publishing is a Publish whose caller has no answer yet.
type publishing struct {
	done   func(Published, *wire.Error)
	halts  bool
	ended  bool
	result Published
	why    *wire.Error
}

// Concerns reports whether a message must pass the store. It does not block.
func (st *Store) Concerns(m *mqttmsg.Message) bool {
	needsStore := m.Retain && len(m.Payload) > 0
	return needsStore || (m.Retain || m.QoS > 0) && st.cfg.Coordinator.Stores()
}

// Publish queues a message for the persistent sessions that match, and retains it if it says so. It
// does not block. The calls for one Publisher must not overlap. They take effect in their order, and
// done is called in that order, from any goroutine. done must not block.
//
// After wire.Full, wire.TooLarge and wire.Forbidden, nothing is stored. After any other error it may be,
// and the connection must end: all later publishes fail, so that none overtakes it.
func (st *Store) Publish(p *Publisher, q Publication, done func(Published, *wire.Error)) {
	m, one := q.Message, &publishing{done: done, halts: q.Halts}
	p.mu.Lock()
	p.open = append(p.open, one)
	first := !p.fenced && q.Epoch != Unconnected
	p.mu.Unlock()
	c := &mqttstate.Command{Publish: &mqttstate.Publish{Served: q.Served, Only: q.Only, Mixed: q.Mixed}}
	if cluster := st.cfg.Cluster; q.Epoch != 0 {
		owner := mqttstate.Owner{Node: st.cfg.Self, Incarnation: cluster.Incarnation()}
		c.Publish.From = &mqttstate.Connection{Owner: owner, Cluster: cluster.ID(), Epoch: q.Epoch, First: first, Halts: q.Halts}
	}
	if q.Session != nil {
		c.Epoch = q.Session.epoch
	}
	if q.Session != nil && q.Session.persistent && m.QoS == 2 {
		c.Publish.PacketID, c.Publish.Pins = q.PacketID, q.Pins
	}
	st.add(&job{
		client: wire.ClientID{Tenant: q.Tenant, ID: m.From}, command: c, message: m, publisher: p,
		done: func(a mqttstate.Answer, why *wire.Error) {
			result := published(a, q.Mixed)
			result.ForWebhook = a.Dropped && len(st.cfg.WebhookQueues.matching(q.Tenant, m.Topic)) > 0
			p.end(one, result, why)
		},
	})
	if q.Epoch != 0 { // now, so that the publisher's later messages follow the copy
		st.queueForWebhookFrom(q.Tenant, m, q.Epoch)
	}
}

// IsRefusal reports whether an error says for certain that a message is not stored.
func IsRefusal(why *wire.Error) bool {
	return why.Code == wire.Full || why.Code == wire.TooLarge || why.Code == wire.Forbidden
}

var errHalted = wire.Errorf(wire.OutOfOrder, "the store had no free space for an earlier message")

// stopsOthers reports whether the later messages of the connection must fail.
func (one *publishing) stopsOthers() bool {
	return one.why != nil && (!IsRefusal(one.why) || one.halts && one.why.Code == wire.Full)
}

// end records a result, and passes on those whose turn has come.
func (p *Publisher) end(one *publishing, result Published, why *wire.Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	one.ended, one.result, one.why = true, result, why
	switch {
	case why == nil:
		p.fenced = p.fenced || result.At != 0
	case !IsRefusal(why):
		p.failed = why
	case one.stopsOthers():
		p.failed = errHalted
	}
	if p.draining {
		return
	}
	p.draining = true
	for len(p.open) > 0 && p.open[0].ended {
		first := p.open[0]
		p.open[0], p.open = nil, p.open[1:]
		if p.reported {
			first.why = p.failed
		}
		p.reported = first.stopsOthers()
		p.mu.Unlock()
		first.done(first.result, first.why)
		p.mu.Lock()
	}
	p.draining = false
	if len(p.open) == 0 {
		p.open = nil
	}
}

// enter returns why the next publish must not go into a stream, or nil. leave must follow then.
func (p *Publisher) enter(s *stream) *wire.Error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.failed != nil:
		return p.failed
	case p.sent > 0 && p.stream != s: // the former stream is broken, so its ops may fail
		return &wire.Error{Code: wire.OutOfOrder, Text: reasons[wire.OutOfOrder]}
	}
	p.stream = s
	p.sent++
	return nil
}

func (p *Publisher) leave() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sent--
}
