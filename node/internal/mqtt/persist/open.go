package persist

import (
	"cmp"
	"context"
	"errors"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
	"imroute/node/internal/store/writerconn"
)

// Options is what a CONNECT says about its session.
type Options struct {
	CleanStart bool
	Expiry     uint32 // in seconds after the connection's end, or Never
	QueueBytes int64  // 0: DefaultQueueBytes
	Will       *Will
	Grant      mqttmsg.Grant
	// Preview spares a read. It must be nil if the client's id has had another holder since it began.
	Preview *Preview
}

// Will is published when a connection ends without a goodbye.
type Will struct {
	Message *mqttmsg.Message
	Delay   uint32 // in seconds
	Expiry  uint32 // of the message, in seconds from its publication; 0: never
	// OfMember says that the will needs a membership if its group has no setting.
	OfMember bool
}

const (
	// Never is the expiry of a session that stays.
	Never = mqttstate.Never
	// DefaultQueueBytes limits the queue of a session. Each message counts with mqttstate.RowBytes more.
	DefaultQueueBytes = 64 << 20
)

func (o *Options) needStore() bool { return o.Expiry > 0 || o.Will != nil }

// Open gives the stored session of a client to the connection that has registered under epoch. Every
// connection must call it, because a clean one discards what is stored. The session is nil if nothing
// is stored for the connection. Errors are *wire.Error.
func (st *Store) Open(ctx context.Context, client wire.ClientID, epoch wire.Epoch, o Options, to Receiver) (*Session, error) {
	st.AwaitWebhookQueues(ctx)
	if !o.CleanStart || o.needStore() {
		if err := st.settleCleanStart(ctx, client); err != nil {
			return nil, err
		}
		return st.open(ctx, client, epoch, o, to)
	}
	err := st.outage.unless(ctx, func(ctx context.Context) error {
		_, err := st.open(ctx, client, epoch, o, to)
		return err
	})
	if errors.Is(err, ErrOutage) {
		err = st.startClean(ctx, client, epoch)
	}
	return nil, err
}

func (st *Store) newSession(client wire.ClientID, epoch wire.Epoch, to Receiver) *Session {
	owner := mqttstate.Owner{Node: st.cfg.Self, Incarnation: st.cfg.Cluster.Incarnation()}
	return &Session{st: st, client: client, epoch: epoch, to: to, owner: owner}
}

func (st *Store) open(ctx context.Context, client wire.ClientID, epoch wire.Epoch, o Options, to Receiver) (*Session, error) {
	var before mqttstate.Head
	var err error
	reader := st.reads
	if o.needStore() {
		reader = st.opens
	}
	previewed := o.needStore() && o.Preview.showsNoConnection(ctx)
	if !previewed {
		before, err = st.awaitClose(ctx, reader, client, epoch)
	}
	if err != nil {
		return nil, err
	}
	s := st.newSession(client, epoch, to)
	if before.Number != 0 || o.needStore() {
		err = s.open(ctx, &o)
	}
	switch {
	case err != nil:
	case s.present:
		err = s.resume(ctx)
	case previewed || before.Number != 0 || before.Sending:
		err = st.awaitWill(ctx, client)
	}
	if err != nil {
		if s.number != 0 || s.republishing {
			s.Close(false, o.Expiry)
		}
		return nil, err
	}
	if s.number == 0 {
		return nil, nil
	}
	return s, nil
}

// closeWait is how long a connection waits for the Close of the former one.
const closeWait = 2 * time.Second

// awaitClose returns the head of a session once the former connection has left it, or after closeWait.
// The time without a writer does not count.
//
// That connection is fenced by now, but its Close may still be on the way. That has the last
// acknowledgements, and says whether the will is due.
func (st *Store) awaitClose(ctx context.Context, reader *writerconn.Reader, client wire.ClientID, epoch wire.Epoch) (mqttstate.Head, error) {
	var deadline time.Duration
	return st.awaitHead(ctx, reader, client, func(h *mqttstate.Head) bool {
		deadline = cmp.Or(deadline, clock.Now()+closeWait)
		return h.Epoch >= epoch || !st.cfg.Cluster.Alive(h.Owner) || clock.Now() > deadline
	})
}

// awaitWill returns once all subscribers have the will of the former connection, so that "offline"
// cannot follow this one's "online". If one of them was at a dead node, that takes a lease.
func (st *Store) awaitWill(ctx context.Context, client wire.ClientID) error {
	_, err := st.awaitHead(ctx, st.opens, client, func(h *mqttstate.Head) bool { return !h.Sending })
	return err
}

// awaitHead reads the head of a session until it is settled.
func (st *Store) awaitHead(
	ctx context.Context, reader *writerconn.Reader, client wire.ClientID, settled func(*mqttstate.Head) bool,
) (mqttstate.Head, error) {
	pauses := backoff.Policy{First: 2 * time.Millisecond, Max: 100 * time.Millisecond}
	for try := 0; ; try++ {
		h, err := st.head(ctx, reader, client)
		if err != nil || settled(&h) {
			return h, err
		}
		if !st.pausing.Sleep(ctx, pauses, try) {
			return h, wire.Errorf(wire.Unavailable, "the will or the end of the former connection is still on its way")
		}
	}
}

func (s *Session) open(ctx context.Context, o *Options) error {
	if s.owner.Incarnation == 0 {
		return wire.Errorf(wire.Unavailable, "this node has lost its lease")
	}
	c := &mqttstate.Open{
		Owner: s.owner, Cluster: s.st.cfg.Cluster.ID(),
		CleanStart: o.CleanStart, Expiry: o.Expiry, QueueBytes: cmp.Or(o.QueueBytes, DefaultQueueBytes), Grant: o.Grant,
	}
	if w := o.Will; w != nil {
		c.Will = &mqttstate.Will{Message: w.Message.Append(nil), Delay: w.Delay, Expiry: w.Expiry, OfMember: w.OfMember}
		if len(c.Will.Message) > maxWill {
			return wire.Errorf(wire.TooLarge, "a will has at most %d bytes", maxWill)
		}
	}
	s.opened = microsOf(s.st.now())
	a, err := s.st.do(ctx, s.client, &mqttstate.Command{Epoch: s.epoch, Open: c})
	s.number, s.present, s.persistent = a.At, a.Found, a.Found || o.Expiry > 0
	if a.Dropped {
		s.st.reportWill(s.client, o.Will.Message.Topic, wire.Errorf(wire.Full,
			"the session is resumed without it: the store or the tenant has no free space for its %d bytes", len(c.Will.Message)))
	}
	s.republishing = hasCode(err, wire.Timeout)
	return err
}

// maxWill bounds the memory that each copy of the store has for a connection's will. The standard
// allows 64 KiB each for topic and payload.
const maxWill = 192 << 10

// resume reads where the queue begins, and the subscriptions. It includes awaitWill.
func (s *Session) resume(ctx context.Context) error {
	for {
		q := &mqttstate.HeadQuestion{Tenant: s.client.Tenant, ID: s.client.ID, Subscriptions: true, Skip: len(s.subscriptions)}
		r, err := s.st.askThrough(ctx, s.st.opens, &question{Head: q})
		if err != nil {
			return err
		}
		h := &r.Head
		if h.Epoch != s.epoch {
			return errLost
		}
		if h.Sending {
			if err := s.st.awaitWill(ctx, s.client); err != nil {
				return err
			}
			continue
		}
		if err := s.releaseAll(r.Stale); err != nil {
			return err
		}
		s.fetched, s.seen, s.dropped, s.behind.backlog = h.Mark, h.Sent, h.Dropped, true
		for _, sub := range h.Subscriptions {
			s.subscriptions = append(s.subscriptions, mqttmsg.Subscription(sub))
		}
		if len(s.subscriptions) >= h.Subscribed {
			return nil
		}
	}
}

var errLost = &wire.Error{Code: wire.NotOwner, Text: reasons[wire.NotOwner]}
