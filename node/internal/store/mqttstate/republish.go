package mqttstate

import (
	"maps"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
)

// The publisher's node brings a stored message to the connected subscribers. If it fails at that, they lack
// a value that new subscribers get. This file finds what must be published again. No row depends on it.

const (
	// recentBytes bounds the latest retained messages that a State has in memory.
	recentBytes = 8 << 20
	// RepublishSpan is how long a stored message can be on its way to subscribers.
	RepublishSpan = 30 * time.Second
	// silenceMemory is how long a node is remembered after its last retained message.
	silenceMemory = 2 * time.Minute
	// maxRun is how many messages of a connection can be without an answer.
	maxRun = 1024
)

// Republish names a topic whose retained message may not have reached all subscribers, if it is that of
// this connection.
type Republish struct {
	Topic Topic      `cbor:"1,keyasint"`
	From  string     `cbor:"2,keyasint"`
	Epoch wire.Epoch `cbor:"3,keyasint,omitempty"`
}

// published is a retained message in memory.
type published struct {
	Republish
	owner   Owner
	at      uint64
	encoded []byte
	empty   bool
}

func (p *published) cost() int { return 2*RowBytes + len(p.Topic.Name) + len(p.encoded) }

// recents has every retained message of a Publish after floor.
type recents struct {
	list  []*published // the oldest first
	bytes int
	floor uint64
	// last has the position of each node's last one. The zero Owner stands for those before Load.
	last map[Owner]uint64
}

func (r *recents) record(op *Op, c *Publish, m *mqttmsg.Message, at uint64) {
	p := &published{Topic: Topic{op.Client.Tenant, m.Topic}, From: m.From, at: at, encoded: c.Message}
	p.empty = len(m.Payload) == 0
	if c.From != nil {
		p.Epoch, p.owner = c.From.Epoch, c.From.Owner
		r.hear(p.owner, at)
	}
	r.list, r.bytes = append(r.list, p), r.bytes+p.cost()
	for len(r.list) > 0 && (r.bytes > recentBytes || r.list[0].at+micros(silenceMemory) < at) {
		r.floor, r.bytes = r.list[0].at, r.bytes-r.list[0].cost()
		r.list[0], r.list = nil, r.list[1:]
	}
}

func (r *recents) hear(o Owner, at uint64) {
	if _, known := r.last[o]; !known {
		maps.DeleteFunc(r.last, func(_ Owner, last uint64) bool { return last+micros(silenceMemory) < at })
	}
	r.last[o] = at
}

// forget drops the messages of a user.
func (r *recents) forget(user wire.ClientID) {
	r.list = slices.DeleteFunc(r.list, func(p *published) bool {
		own := p.Topic.Tenant == user.Tenant && wire.ClientID{ID: p.From}.User() == user.ID
		if own {
			r.bytes -= p.cost()
		}
		return own
	})
}

func micros(d time.Duration) uint64 { return uint64(d.Microseconds()) }

// Retainers returns the nodes that have brought retained messages lately, with the position of the last
// one. The zero Owner stands for the messages before this State was loaded.
func (l *State) Retainers(now time.Time) (last map[Owner]uint64, err error) {
	err = l.read(func() error {
		last = maps.Clone(l.recents.last)
		return nil
	})
	maps.DeleteFunc(last, func(_ Owner, at uint64) bool { return at+micros(silenceMemory) < uint64(now.UnixMicro()) })
	return last, err
}

// Stretch has the positions after one, up to another.
type Stretch struct{ After, Upto uint64 }

// RepublishesOf returns the republishes for the last messages of a node that has ended. If the memory does not reach
// back far enough, unknown has the positions to look for with RepublishesIn.
func (l *State) RepublishesOf(o Owner) (republishes []Republish, unknown Stretch, err error) {
	err = l.read(func() error {
		r, listed := &l.recents, map[Republish]bool{}
		since := r.last[o] - min(r.last[o], micros(RepublishSpan))
		for _, p := range r.list {
			if o != (Owner{}) && p.owner == o && p.at > since && !listed[p.Republish] {
				listed[p.Republish], republishes = true, append(republishes, p.Republish)
			}
		}
		if r.floor > since && l.Retained > 0 {
			unknown = Stretch{since, min(r.floor, r.last[o])}
		}
		return nil
	})
	return republishes, unknown, err
}

// RepublishesIn looks at a page of all retained messages after a key, which is nil at first. It returns those in a
// stretch. next is nil after the last page.
func RepublishesIn(rows Rows, in Stretch, after []byte) (republishes []Republish, next []byte, err error) {
	next, err = eachRetained(rows, after, func(k []byte, r *retained) {
		if r.At > in.After && r.At <= in.Upto {
			republishes = append(republishes, Republish{Topic: Topic{tenantOf(k), r.Topic}, From: r.From})
		}
	})
	return republishes, next, err
}

// ToRepublish returns the messages to publish again for each of the first republishes, in their order. A connection
// whose message has been replaced has none.
func (l *State) ToRepublish(rows Rows, republishes []Republish) (all [][]Encoded, err error) {
	keys, runs := make([][]byte, len(republishes)), make(map[Republish][]*published, len(republishes))
	for i, d := range republishes {
		keys[i], runs[d] = retainedKey(d.Topic.Tenant, d.Topic.Name), nil
	}
	current, err := readRetained(rows, keys)
	if err != nil {
		return nil, err
	}
	var floor uint64
	err = l.read(func() error {
		floor = l.recents.floor
		for _, p := range l.recents.list {
			if run, wanted := runs[p.Republish]; wanted {
				runs[p.Republish] = append(run, p)
			}
		}
		return nil
	})
	for i, size := 0, 0; i < len(republishes) && size < replyBytes && err == nil; i++ {
		var again []Encoded
		switch run, now := runs[republishes[i]], current[i]; {
		case len(run) > 0 && run[len(run)-1].isCurrent(now):
			again = endOf(run)
		case now != nil && now.At <= floor && now.From == republishes[i].From:
			again, err = readMessages(rows, []uint64{now.At})
		}
		for _, e := range again {
			size += itemBytes + len(e.Message)
		}
		all = append(all, again)
	}
	return all, err
}

// isCurrent reports whether p has left its topic as it is. now may be nil.
func (p *published) isCurrent(now *retained) bool {
	return now == nil && p.empty || now != nil && now.At == p.at
}

// endOf returns the last messages of a run, but at least one.
func endOf(run []*published) (end []Encoded) {
	size := 0
	for _, p := range slices.Backward(run) {
		if size += len(p.encoded); len(end) > 0 && (len(end) == maxRun || size > replyBytes) {
			break
		}
		end = append(end, Encoded{At: p.at, Message: p.encoded})
	}
	slices.Reverse(end)
	return end
}
