package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/mqtt/packet"
)

// club is the part of an MQTT workload about the policy. Each round has a private group, in which a host
// publishes jobs. A worker and an outsider are in one share, and the outsider's own filter matches too. A
// ghost leaves a delayed will, and is muted. The group is opened before the outsider reads her queue.
type club struct {
	*things
	random                        *rand.Rand
	host, worker, outsider, ghost *thing
	ends                          map[*thing]int // the last round whose end each subscriber has got
}

const (
	clubTopics = "club/"
	clubEnd    = clubTopics + "end" // is open
	clubJobs   = 6
	ghostDelay = 2 * time.Second
)

// runClub plays one round after the other, until the workload ends.
func (m *things) runClub(random *rand.Rand) {
	c := &club{
		things: m, random: random, ends: map[*thing]int{},
		host: persistentThing("club-host", packet.V5), worker: persistentThing("club-worker", packet.V5),
		outsider: persistentThing("club-outsider", packet.V311), ghost: persistentThing("club-ghost", packet.V5),
	}
	defer c.host.drop()
	defer c.outsider.drop()
	share := "$share/club/" + clubTopics + "+"
	c.subscribe(c.worker, share, clubEnd)
	c.subscribe(c.outsider, share, clubTopics+"+")
	for round := 1; m.w.ctx.Err() == nil; round++ {
		c.play(round, fmt.Sprint(clubTopics, round))
	}
}

// until keeps a client connected until done reports true, or the workload ends.
func (c *club) until(t *thing, done func() bool) bool {
	for !done() && c.w.ctx.Err() == nil {
		if t.conn != nil || c.login(t, c.random) {
			t.serve(10 * time.Millisecond)
		}
	}
	return done()
}

func (c *club) connect(t *thing) bool { return c.until(t, func() bool { return t.conn != nil }) }

func (c *club) subscribe(t *thing, filters ...string) {
	t.deliver = func(p *packet.Publish) {
		n, _ := strconv.Atoi(string(p.Payload))
		if p.Topic == clubEnd {
			c.ends[t] = max(c.ends[t], n)
			return
		}
		c.noteRound(p.Topic, func(r *clubRound) {
			if t == c.worker {
				r.Worker = append(r.Worker, n)
			} else {
				r.Outsider = append(r.Outsider, n)
			}
		})
	}
	for c.connect(t) && !t.subscribe(filters...) {
		c.w.rest(c.random, c.w.o.Pause)
	}
	t.drop()
}

func (c *club) noteRound(group string, change func(*clubRound)) {
	c.note(func(e *mqttEvidence, _ time.Duration) {
		if e.Club == nil {
			e.Club = map[string]*clubRound{}
		}
		if e.Club[group] == nil {
			e.Club[group] = &clubRound{}
		}
		change(e.Club[group])
	})
}

func (c *club) play(round int, group string) {
	w := c.w
	setAccess := func(access string) {
		w.repeat(c.random, 0, func(ctx context.Context, n *Node) error {
			_, err := n.admin.SetGroup(ctx, group, admin.GroupChange{Access: access})
			return err
		})
	}
	for _, member := range []*thing{c.host, c.worker, c.ghost} {
		w.repeat(c.random, 1, func(ctx context.Context, n *Node) error {
			return n.admin.AddMember(ctx, group, wire.ClientID{ID: member.hello.ClientID})
		})
	}
	setAccess(admin.AccessMembers)
	c.haunt(group)
	if c.random.IntN(2) == 0 { // a connected member of a share comes first
		c.connect(c.outsider)
	}
	for job := range clubJobs {
		c.publish(group, job, func() { c.noteRound(group, func(r *clubRound) { r.Acked = append(r.Acked, job) }) })
	}
	c.outsider.drop()
	w.rest(c.random, 2*ghostDelay)
	c.publish(clubEnd, round, func() {})
	if c.read(c.worker, round) {
		c.noteRound(group, func(r *clubRound) { r.Read = true })
	}
	setAccess(admin.AccessOpen)
	c.read(c.outsider, round)
}

// haunt leaves the ghost's will, and mutes the ghost.
func (c *club) haunt(group string) {
	began := c.w.c.history.now()
	c.ghost.hello.Will = &packet.Will{Topic: group, Payload: []byte(strconv.Itoa(ghostWill)), QoS: 1, Delay: uint32(ghostDelay / time.Second)}
	c.connect(c.ghost)
	c.ghost.drop()
	c.w.repeat(c.random, 0, func(ctx context.Context, n *Node) error {
		err := n.admin.SetMuted(ctx, "", group, c.ghost.hello.ClientID, true)
		if err == nil && c.w.c.history.now() < began+ghostDelay/2 {
			c.noteRound(group, func(r *clubRound) { r.Muted = true })
		}
		return err
	})
}

// publish returns when the host's message is answered. It calls acked if it is accepted.
func (c *club) publish(topic string, n int, acked func()) {
	c.host.answered = func(_ *packet.Publish, reason packet.Reason) {
		if !reason.Failed() {
			acked()
		}
	}
	if c.connect(c.host) {
		c.host.publish(packet.Publish{Topic: topic, Payload: []byte(strconv.Itoa(n)), QoS: 1})
		c.until(c.host, func() bool { return len(c.host.flights) == 0 })
	}
}

// read empties a subscriber's queue up to the end of a round.
func (c *club) read(t *thing, round int) bool {
	defer t.drop()
	return c.until(t, func() bool { return c.ends[t] >= round })
}
