package persist

import (
	"hash/maphash"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
)

// job is a command that must keep its place among those of the node: a Publish, a Subscribe, a Release, or
// a Close, whose will follows the client's last message.
type job struct {
	client    wire.ClientID
	command   *mqttstate.Command
	message   *mqttmsg.Message // of a Publish; it is encoded only if the store needs it
	publisher *Publisher       // likewise
	done      done
}

// jobBytes bounds the messages that wait for their turn. Those of connections stay far below it: see Admit.
const jobBytes = 64 << 20

// messageCost is the memory that a waiting message takes beside its content.
const messageCost = 256

func (j *job) cost() int64 {
	if j.message == nil {
		return 0
	}
	return int64(messageCost + j.message.Size())
}

// optional reports whether a job is needless unless a stored subscription matches.
func (j *job) optional() bool {
	return j.message != nil && !j.message.Retain && j.command.Publish.PacketID == 0
}

func (j *job) topic() mqttstate.Topic {
	return mqttstate.Topic{Tenant: j.client.Tenant, Name: j.message.Topic}
}

func (st *Store) add(j *job) {
	if st.needless(j) { // its Publisher keeps the order
		j.done(mqttstate.Answer{}, nil)
		return
	}
	var why *wire.Error
	if st.waiting.Add(j.cost()) > jobBytes && j.message != nil {
		why = wire.Errorf(wire.Overloaded, "too many messages of this node wait until they are stored")
	} else if st.jobs.Add(j) != nil {
		why = errEnding
	}
	if why != nil {
		st.waiting.Add(-j.cost())
		j.done(mqttstate.Answer{}, why)
	}
}

// submit sends jobs to the writer, in their order.
func (st *Store) submit(jobs []*job) {
	unwanted := st.unwanted(jobs)
	for _, j := range jobs {
		st.waiting.Add(-j.cost())
		switch {
		case j.optional() && unwanted[j.topic()]:
			j.done(mqttstate.Answer{}, nil)
		case j.command.Close != nil || j.command.Release != nil: // a repeat does no harm
			st.send(mqttstate.Op{Client: j.client, Command: j.command.Encode()}, j.done)
		default:
			st.sendNumbered(j)
		}
	}
}

const (
	// wantedFor is how long messages of a topic go to the store without a question.
	wantedFor = 5 * time.Second
	// maxAsked bounds the topics of a question, in bytes.
	maxAsked = 1 << 20
)

// unwanted returns topics of the jobs that no stored subscription matches. Such messages need no disk.
// The summary has not excluded these topics, so the writer is asked each time. Only its "yes" is remembered.
func (st *Store) unwanted(jobs []*job) map[mqttstate.Topic]bool {
	unwanted := map[mqttstate.Topic]bool{}
	var asked []mqttstate.Topic
	now, size := clock.Now(), 0
	for _, j := range jobs {
		if !j.optional() || unwanted[j.topic()] || size > maxAsked {
			continue
		}
		t := j.topic()
		if until, known := st.wanted.Get(maphash.Comparable(st.seed, t)); !known || now > until {
			unwanted[t], asked = true, append(asked, t)
			size += len(t.Tenant) + len(t.Name)
		}
	}
	if len(asked) == 0 {
		return nil
	}
	r, err := st.askOnce(st.ctx, &question{Wanted: asked})
	if err != nil || len(r.Wanted) != len(asked) {
		return nil // the ops wait for the next writer
	}
	for i, t := range asked {
		if r.Wanted[i] {
			delete(unwanted, t)
			st.wanted.Put(maphash.Comparable(st.seed, t), now+wantedFor)
		}
	}
	return unwanted
}

// stream numbers the ops that must not take effect twice. See mqttstate.Op.
type stream struct {
	id, last uint64
	used     time.Duration
	broken   atomic.Bool // the writer may lack one of its ops, and then refuses all later ones
}

// streamIdle is far below mqttstate.StreamMemory.
const streamIdle = time.Hour

func (st *Store) currentStream() *stream {
	now := clock.Now()
	if s := st.stream; s == nil || s.broken.Load() || now-s.used > streamIdle {
		st.stream = &stream{id: rand.Uint64() | 1}
	}
	st.stream.used = now
	return st.stream
}

// checkSize refuses a command that not all nodes can read. Connections enforce --max-payload.
func (st *Store) checkSize(size int) *wire.Error {
	switch {
	case size > mqttstate.MaxCommand:
		return wire.Errorf(wire.TooLarge, "the message takes %d bytes in the store: at most %d", size, mqttstate.MaxCommand)
	}
	return nil
}

func (st *Store) sendNumbered(j *job) {
	if j.message != nil {
		j.command.Publish.Message = j.message.Append(make([]byte, 0, j.message.Size()))
	}
	encoded, s := j.command.Encode(), st.currentStream()
	why := st.checkSize(len(encoded))
	if why == nil && j.publisher != nil {
		why = j.publisher.enter(s)
	}
	if why != nil {
		j.done(mqttstate.Answer{}, why)
		return
	}
	s.last++
	p, answered := j.publisher, st.announcing(j)
	st.send(mqttstate.Op{Client: j.client, Stream: s.id, ID: s.last, Command: encoded}, func(a mqttstate.Answer, why *wire.Error) {
		if a.Code == wire.None || a.Code == wire.OutOfOrder {
			s.broken.Store(true)
		}
		answered(a, why)
		if p != nil { // after a failure is noted
			p.leave()
		}
	})
}
