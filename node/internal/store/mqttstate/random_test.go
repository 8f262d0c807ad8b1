package mqttstate_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	. "imroute/node/internal/store/mqttstate"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/testdata/kit/seed"
)

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

var (
	someClients = []string{"a", "b", "c", "d"}
	someTopics  = []string{"x", "x/1", "x/2", "y/1"}
	someFilters = []string{"x", "x/+", "x/#", "+/1", "#"}
)

// modelSession is a session that stays, with QoS 2 and no limit.
type modelSession struct {
	filters map[string]bool
	queue   []string // payloads; empty: acknowledged
}

// TestQueuesAgreeWithAModel mixes commands in batches of any size.
func TestQueuesAgreeWithAModel(t *testing.T) {
	random, r := rand.New(rand.NewPCG(seed.Of(t), 1)), newRig(t)
	model := map[string]*modelSession{}
	for _, id := range someClients {
		r.join(id)
		model[id] = &modelSession{filters: map[string]bool{}}
	}
	for round := range 80 {
		var ops []Op
		seen := map[string]int{}
		for id, s := range model {
			seen[id] = len(s.queue)
		}
		for step := range random.IntN(pick(random, 3, 200)) {
			id, name := pick(random, someClients...), pick(random, someFilters...)
			switch s, k := model[id], random.IntN(200); {
			case k < 1:
				ops = append(ops, r.openOp(id, Open{CleanStart: true, Expiry: Never}))
				model[id], seen[id] = &modelSession{filters: map[string]bool{}}, 0
			case k < 5:
				ops = append(ops, r.openOp(id, Open{Expiry: Never}))
			case k < 15:
				ops, s.filters[name] = append(ops, r.op(id, Command{Subscribe: &Subscribe{Subscription: sub(name, 2)}})), true
			case k < 25:
				ops, s.filters[name] = append(ops, r.op(id, Command{Unsubscribe: new(sub(name, 0))})), false
			case k < 60:
				ack := &Ack{}
				for i := range seen[id] {
					if s.queue[i] != "" && random.IntN(3) == 0 {
						ack.Done, s.queue[i] = append(ack.Done, uint64(i+1)), ""
					}
				}
				ops = append(ops, r.op(id, Command{Ack: ack}))
			default:
				m := text(pick(random, someTopics...), fmt.Sprint(round, ".", step))
				ops = append(ops, r.op("pub", Command{Publish: publishOf(m)}))
				for _, s := range model {
					if slices.ContainsFunc(someFilters, func(f string) bool { return s.filters[f] && filter.Match(f, m.Topic) }) {
						s.queue = append(s.queue, string(m.Payload))
					}
				}
			}
		}
		r.batch(ops)
		for id, s := range model {
			got := make([]string, len(s.queue))
			for _, p := range r.places(id) {
				if p.m != nil {
					got[p.n-1] = string(p.m.Payload)
				}
			}
			if !slices.Equal(got, s.queue) {
				t.Fatalf("round %d: %s has %q, want %q", round, id, got, s.queue)
			}
		}
	}
	r.discard(someClients...)
	r.wantEmpty()
}

// anyOp returns a command of any kind, whether or not it makes sense now.
func (r *rig) anyOp(random *rand.Rand) Op {
	id := pick(random, someClients...)
	m := mqttmsg.Message{
		Topic: pick(random, someTopics...), From: id, QoS: uint8(random.IntN(3)), Retain: random.IntN(3) == 0,
		Expires: pick(random, 0, r.now.UnixMilli()+random.Int64N(30_000)), Payload: []byte(pick(random, "", "text")),
	}
	s := sub(pick(random, "", "", "$share/g/", "$share/h/")+pick(random, someFilters...), uint8(random.IntN(3)))
	s.NoLocal, s.ID = s.Share == "" && random.IntN(2) == 0, random.Uint32N(3)
	expiry, mark := pick[uint32](random, 0, 5, Never, Never), r.head(id).Mark
	ack := Ack{Done: []uint64{mark + 1, mark + random.Uint64N(5)}, Received: []uint64{mark + random.Uint64N(5)}}
	var c Command
	switch random.IntN(16) {
	case 0, 1:
		will := pick(random, nil, &Will{Message: m.Append(nil), Delay: random.Uint32N(3) * 4})
		return r.openOp(id, Open{CleanStart: random.IntN(5) == 0, Expiry: expiry, Will: will, QueueBytes: pick[int64](random, 500, 5000)})
	case 2:
		c.Close = &Close{Unseen: random.IntN(3) == 0, SendWill: random.IntN(2) == 0, Expiry: expiry, Sent: mark + random.Uint64N(2), Ack: ack}
	case 3, 4:
		c.Subscribe = &Subscribe{Subscription: s, Retained: true}
	case 5:
		c.Unsubscribe = &s
	case 6, 7:
		c.Ack = &ack
	case 8:
		c.Release = new(uint16(random.IntN(3)))
	case 9:
		c = pick(random, Command{Expire: &Expire{}}, Command{Expire: &Expire{}}, Command{Discard: &Discard{Exact: random.IntN(2) == 0}})
	case 10:
		c = pick(random, Command{Sweep: &Sweep{}}, Command{HandOver: &HandOver{Subscription: "$share/" + s.Share + "/" + s.Filter}})
	default:
		c.Publish = &Publish{Message: m.Append(nil), PacketID: uint16(random.IntN(3))}
	}
	op := r.op(id, c)
	op.StoreFull = random.IntN(30) == 0
	return op
}

// TestNothingLeaks also shows that a copy which restarts stays equal to the others, see rig.
func TestNothingLeaks(t *testing.T) {
	random, r := rand.New(rand.NewPCG(seed.Of(t), 1)), newRig(t)
	for range 1000 {
		ops := make([]Op, random.IntN(pick(random, 3, 30)))
		for i := range ops {
			ops[i] = r.anyOp(random)
		}
		r.batch(ops)
		r.now = r.now.Add(time.Duration(random.IntN(2000)-200) * time.Millisecond) // writers' clocks differ
		if random.IntN(10) == 0 {
			r.pass(0)
			r.wills()
		}
	}
	r.discard(someClients...)
	for _, topic := range someTopics {
		r.publish(retain(topic, ""))
	}
	r.wantEmpty()
}

func TestFailedCommitIsNeverRead(t *testing.T) {
	r := newRig(t)
	r.join("a")
	before, failure := r.rows.All()[string(TotalsKey())], errors.New("no disk")
	r.want("current", r.l.Current(before), true)
	r.want("current without rows", r.l.Current(nil), false)
	in := &Input{Time: r.now, Ops: []Op{r.op("a", Command{Close: &Close{}})}}
	r.want("Apply", r.l.Apply(&r.rows, in, func(*Effects) error { return failure }), failure)
	_, err := r.l.Head(&HeadQuestion{ID: "a"})
	r.want("Head", err, ErrBroken)
	r.want("current", r.l.Current(before), false)
}

// A writer that has lost its database in the middle of a batch still says which topics need no store,
// unless the batch may have taken a subscription that the rows still have.
func TestWantedAfterAFailedCommit(t *testing.T) {
	sub := Subscription{Filter: "t", QoS: 1}
	for want, last := range map[string]Command{
		"[true false] <nil>":      {Close: &Close{Expiry: Never}},
		"[] " + ErrBroken.Error(): {Unsubscribe: &sub},
	} {
		r := newRig(t)
		r.join("a")
		in := &Input{Time: r.now, Take: func(string, int) bool { return true }}
		in.Ops = []Op{r.op("a", Command{Subscribe: &Subscribe{Subscription: sub}})}
		r.want("Subscribe", r.l.Apply(&r.rows, in, r.rows.Commit), nil)
		in.Ops = []Op{r.op("a", last)}
		r.want("Apply", r.l.Apply(&r.rows, in, func(*Effects) error { return ErrDamaged }), ErrDamaged)
		r.want("Wanted", fmt.Sprint(r.l.Wanted([]Topic{{Name: "t"}, {Name: "u"}})), want)
	}
}

// FuzzCommand: no command stops a store, or leaves rows that cannot be loaded.
func FuzzCommand(f *testing.F) {
	random, r := rand.New(rand.NewPCG(1, 1)), newRig(f)
	for range 30 {
		r.epochs = map[string]wire.Epoch{"a": 1, "b": 1, "c": 1, "d": 1}
		f.Add(r.anyOp(random).Command)
	}
	f.Fuzz(func(t *testing.T, command []byte) {
		r := newRig(t)
		r.join("a", "x/#")
		r.publish(retain("x", "1"))
		r.batch([]Op{{Client: wire.ClientID{ID: "a"}, Command: command}})
		r.pass(time.Hour)
		must(Load(&r.rows))
	})
}

// FuzzRow: a damaged row is an error.
func FuzzRow(f *testing.F) {
	r := newRig(f)
	r.join("a", "x/#")
	r.open("a", Open{Expiry: 1, Will: willOf("dead", 0)})
	rows := r.rows.All()
	for k, v := range rows {
		f.Add([]byte(k), v)
	}
	f.Fuzz(func(t *testing.T, k, v []byte) {
		r := newRig(t)
		for k, v := range rows {
			_ = r.rows.Commit(&Effects{Rows: []Row{{Key: []byte(k), Value: v}}})
		}
		_ = r.rows.Commit(&Effects{Rows: []Row{{Key: k, Value: v}}})
		if _, err := Load(&r.rows); err != nil && !errors.Is(err, ErrDamaged) {
			t.Error(err)
		}
	})
}
