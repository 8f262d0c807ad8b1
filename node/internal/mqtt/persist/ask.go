package persist

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/store/mqttstate"
	"imroute/node/internal/store/writerconn"
)

// question is a wire.CallSessions. It has one of its fields, and the reply has that of the same name.
type question struct {
	Head        *mqttstate.HeadQuestion     `cbor:"1,keyasint,omitempty"`
	Wanted      []mqttstate.Topic           `cbor:"2,keyasint,omitempty"`
	Retained    *mqttstate.RetainedQuestion `cbor:"3,keyasint,omitempty"`
	News        *mqttstate.NewsQuestion     `cbor:"4,keyasint,omitempty"`
	Fetch       []mqttstate.Cursor          `cbor:"5,keyasint,omitempty"`
	Stats       bool                        `cbor:"6,keyasint,omitempty"`
	HasMembers  []mqttstate.ShareQuestion   `cbor:"10,keyasint,omitempty"`
	List        *mqttstate.ListQuestion     `cbor:"11,keyasint,omitempty"`
	Pins        []mqttstate.PinsQuestion    `cbor:"12,keyasint,omitempty"`
	ToRepublish []mqttstate.Republish       `cbor:"30,keyasint,omitempty"`

	Notice   *notice `cbor:"60,keyasint,omitempty"` // for any node, and without a reply
	Stamp    bool    `cbor:"61,keyasint,omitempty"`
	Summary  bool    `cbor:"62,keyasint,omitempty"` // the reply also has its Stamp
	Prefetch bool    `cbor:"63,keyasint,omitempty"` // may come with News

	ACL bool `cbor:"70,keyasint,omitempty"` // for any node

	Search *mqttstate.Search         `cbor:"20,keyasint,omitempty"`
	Export *mqttstate.ExportQuestion `cbor:"21,keyasint,omitempty"`

	Term   uint64   `cbor:"50,keyasint,omitempty"` // may come with any question: see writerconn.Witness
	Others []string `cbor:"51,keyasint,omitempty"` // further filters for Retained
}

type reply struct {
	Head        mqttstate.Head         `cbor:"1,keyasint,omitzero"`
	Wanted      []bool                 `cbor:"2,keyasint,omitempty"`
	Retained    mqttstate.RetainedPage `cbor:"3,keyasint,omitzero"`
	News        mqttstate.News         `cbor:"4,keyasint,omitzero"`
	Fetch       *mqttstate.Fetched     `cbor:"5,keyasint,omitempty"`
	Stats       mqttstate.Stats        `cbor:"6,keyasint,omitzero"`
	HasMembers  []bool                 `cbor:"10,keyasint,omitempty"`
	List        []mqttstate.Listed     `cbor:"11,keyasint,omitempty"`
	Pins        [][]filter.Pin         `cbor:"12,keyasint,omitempty"`
	ToRepublish [][]mqttstate.Encoded  `cbor:"30,keyasint,omitempty"`

	Stamp      mqttstate.Stamp `cbor:"61,keyasint,omitzero"`
	Summary    filter.Summary  `cbor:"62,keyasint,omitempty"`
	Prefetched *prefetched     `cbor:"63,keyasint,omitempty"`

	// Restored comes with News, in microseconds since 1970. Stale comes with a Head's first subscriptions, and
	// has the packet ids that have been in use since before that.
	Restored uint64   `cbor:"31,keyasint,omitempty"`
	Stale    []uint16 `cbor:"32,keyasint,omitempty"`

	ACL string `cbor:"70,keyasint,omitempty"` // see ACL.Digest

	Search mqttstate.Found    `cbor:"20,keyasint,omitzero"`
	Export mqttstate.Exported `cbor:"21,keyasint,omitzero"`

	Others []mqttstate.RetainedPage `cbor:"51,keyasint,omitempty"`
}

// proven reports whether the answer must come from the real writer. A deposed one has only a part of
// each queue, but nothing wrong.
func (q *question) proven() bool { return q.News == nil && q.Fetch == nil && !q.Stamp }

const (
	// newsWait is how long the writer holds a question for news.
	newsWait = time.Second
	// askWait bounds one attempt. The next one may find another writer.
	askWait = 2 * time.Second
)

// Handle answers a wire.CallSessions.
func (st *Store) Handle(ctx context.Context, from wire.NodeID, request []byte) ([]byte, error) {
	var q question
	if err := wire.UnmarshalLong(request, &q); err != nil {
		return nil, wire.Errorf(wire.BadRequest, "request: %v", err)
	}
	r, err := st.answer(writerconn.WithWitness(ctx, writerconn.Witness{Node: from, Term: q.Term}), &q)
	if err != nil {
		return nil, wire.ErrorOf(err, wire.Unavailable)
	}
	return wire.Marshal(r)
}

func (st *Store) answer(ctx context.Context, q *question) (*reply, error) {
	if q.Notice != nil && q.Notice.Flush {
		return &reply{}, st.flush(ctx)
	}
	if q.Notice != nil {
		return &reply{}, st.takeNotice(q.Notice)
	}
	if q.ACL {
		return &reply{ACL: st.aclDigest()}, nil
	}
	if q.News != nil {
		r, err := st.awaitNews(ctx, q.News, q.Prefetch)
		if err == nil {
			r.Restored = microsOf(st.cfg.Coordinator.Restored())
		}
		return r, err
	}
	r, err := st.look(ctx, q)
	if err != nil || q.Head == nil || !q.Head.Subscriptions || q.Head.Skip > 0 || r.Head.Number == 0 {
		return r, err
	}
	if restored := microsOf(st.cfg.Coordinator.Restored()); restored != 0 {
		err = st.cfg.Coordinator.ReadMQTTState(ctx, false, func(l *mqttstate.State, _ mqttstate.Rows) error {
			r.Stale = l.Unreleased(q.Head, restored)
			return nil
		})
	}
	return r, err
}

// look answers a question that does not wait.
func (st *Store) look(ctx context.Context, q *question) (*reply, error) {
	r := &reply{}
	return r, st.cfg.Coordinator.ReadMQTTState(ctx, q.proven(), func(l *mqttstate.State, rows mqttstate.Rows) (err error) {
		switch {
		case q.Head != nil:
			r.Head, err = l.Head(q.Head)
		case q.Wanted != nil:
			r.Wanted, err = l.Wanted(q.Wanted)
		case q.Retained != nil:
			err = r.readRetained(l, rows, q, st.now(), st.corrections())
		case q.Fetch != nil:
			r.Fetch, err = l.Fetch(rows, q.Fetch)
		case q.HasMembers != nil:
			r.HasMembers, err = l.HasMembers(rows, q.HasMembers)
		case q.List != nil:
			r.List, err = l.List(q.List)
		case q.Pins != nil:
			r.Pins, err = l.Pins(q.Pins)
		case q.ToRepublish != nil:
			r.ToRepublish, err = l.ToRepublish(rows, q.ToRepublish)
		case q.Search != nil:
			r.Search, err = l.Search(rows, *q.Search)
		case q.Export != nil:
			r.Export, err = l.Export(rows, q.Export)
		case q.Stamp:
			r.Stamp, err = l.Stamp()
		case q.Summary:
			r.Summary, r.Stamp, err = l.Summary()
		case q.Stats:
			r.Stats, err = l.Stats()
		}
		return err
	})
}

// awaitNews answers as soon as there are some, and after newsWait at the latest.
func (st *Store) awaitNews(ctx context.Context, q *mqttstate.NewsQuestion, withMessages bool) (*reply, error) {
	over := time.NewTimer(newsWait)
	defer over.Stop()
	for r := (&reply{}); ; {
		var more <-chan struct{}
		err := st.cfg.Coordinator.ReadMQTTState(ctx, false, func(l *mqttstate.State, rows mqttstate.Rows) (err error) {
			r.News, more, err = l.News(q)
			if withMessages {
				r.Prefetched = prefetch(l, rows, q, &r.News)
			}
			return err
		})
		if err != nil || r.News.All || len(r.News.Sessions) > 0 {
			return r, err
		}
		select {
		case <-more:
		case <-over.C:
			return r, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-st.ctx.Done():
			return nil, errEnding
		}
	}
}

// answerer returns the node to ask. With a database the writer is the leader of the table. It ends all
// nodes' connections when it loses the database, but still answers from its memory.
func (st *Store) answerer() wire.NodeID {
	if writer := st.cfg.Coordinator.Writer(); writer != 0 {
		return writer
	}
	return st.cfg.Cluster.Leader()
}

// call is the writerconn.Call for the MQTT state.
func (st *Store) call(ctx context.Context, writer wire.NodeID, q, r any) error {
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	ctx, stop := st.cfg.Coordinator.WhileWriter(ctx, writer)
	defer stop()
	if writer != st.cfg.Self {
		witnessed := *q.(*question)
		witnessed.Term = st.cfg.Coordinator.Term()
		return st.cfg.Cluster.Ask(ctx, writer, &witnessed, r)
	}
	own, err := st.answer(ctx, q.(*question))
	if err == nil {
		*r.(*reply) = *own
	}
	return err
}

// askOnce asks the node that this one takes for the writer.
func (st *Store) askOnce(ctx context.Context, q *question) (*reply, error) {
	r := &reply{}
	return r, st.reads.AskNow(ctx, q, r)
}

// ask repeats a question until a writer answers, for opTimeout at most.
func (st *Store) ask(ctx context.Context, q *question) (*reply, error) {
	return st.askThrough(ctx, st.reads, q)
}

func (st *Store) askThrough(ctx context.Context, reader *writerconn.Reader, q *question) (r *reply, err error) {
	deadline := time.Now().Add(opTimeout)
	err = reader.Repeat(ctx, opTimeout, func() (final bool, err error) {
		r = &reply{}
		err = reader.AskWithin(ctx, time.Until(deadline), q, r)
		return st.ctx.Err() != nil, err
	})
	if err != nil {
		return nil, wire.Errorf(wire.Unavailable, "the store cannot be read: %.200s", wire.ErrorOf(err, wire.Unavailable).Text)
	}
	return r, nil
}

// Head describes the stored session of a client, without its subscriptions. Its Number is 0 if there
// is none.
func (st *Store) Head(ctx context.Context, client wire.ClientID) (mqttstate.Head, error) {
	return st.head(ctx, st.reads, client)
}

func (st *Store) head(ctx context.Context, reader *writerconn.Reader, client wire.ClientID) (mqttstate.Head, error) {
	if !st.cfg.Coordinator.Stores() {
		return mqttstate.Head{}, nil
	}
	r, err := st.askThrough(ctx, reader, &question{Head: &mqttstate.HeadQuestion{Tenant: client.Tenant, ID: client.ID}})
	if err != nil {
		return mqttstate.Head{}, err
	}
	return r.Head, nil
}

// Discard deletes the stored sessions of all devices of a user, without their wills. Connections that
// have a persistent one end.
func (st *Store) Discard(ctx context.Context, user wire.ClientID) error {
	if !st.cfg.Coordinator.Stores() {
		return nil
	}
	r, err := st.ask(ctx, &question{Stats: true})
	if err != nil || r.Stats.Sessions == 0 && r.Stats.Messages == 0 { // a command would bring the store to the format of the MQTT state
		return err
	}
	_, err = st.do(ctx, user, &mqttstate.Command{Discard: &mqttstate.Discard{}})
	return err
}

// Stats counts what the cluster has stored. It makes one attempt.
func (st *Store) Stats(ctx context.Context) (mqttstate.Stats, error) {
	if !st.cfg.Coordinator.Stores() {
		return mqttstate.Stats{}, nil
	}
	r, err := st.askOnce(ctx, &question{Stats: true})
	if err != nil {
		return mqttstate.Stats{}, err
	}
	return r.Stats, nil
}

// memberships has the answers of the store about one client, by group.
type memberships map[string]bool

// mayRead reports whether a client gets the messages of a topic. Those of a private group are only for
// its members, whatever filter matches.
func (st *Store) mayRead(ctx context.Context, client wire.ClientID, topic string, cache memberships) (bool, error) {
	if !st.cfg.Policy.ForMembers(client.Tenant, topic) {
		return true, nil
	}
	if member, known := cache[topic]; known {
		return member, nil
	}
	member, err := st.cfg.Policy.MayReadTopic(ctx, client, topic)
	if err == nil {
		cache[topic] = member
	}
	return member, err
}
