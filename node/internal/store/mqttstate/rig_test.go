package mqttstate_test

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	. "imroute/node/internal/store/mqttstate"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/store/mqttstate/mqttstatetest"
)

// rig applies each batch twice: to an MQTT state that stays in memory, and to one that is loaded from the
// rows anew. Both must have the same effects, as the copies of a store must.
type rig struct {
	openGroups map[string]bool // "" stands for the default

	t      testing.TB
	rows   mqttstatetest.Memory
	l      *State
	now    time.Time
	quota  int64 // 0: none
	judge  Judge // nil: there are no rules
	old    bool  // batches have no Decisions
	once   bool  // no second MQTT state, for large tests
	epochs map[string]wire.Epoch
	epoch  wire.Epoch

	unindexed bool // see Decisions.Indexed
	reopens   bool // see Decisions.OpensOnce
	defers    bool // see Input.Defers

	corrections walltime.Corrections
}

var node1 = Owner{Node: 1, Incarnation: 1}

func newRig(t testing.TB) *rig {
	return &rig{t: t, l: New(), now: time.UnixMilli(1_800_000_000_000), epochs: map[string]wire.Epoch{}}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (r *rig) effects(l *State, ops []Op, kept []Kept) (e *Effects) {
	r.t.Helper()
	used := r.rows.Usage("").Bytes
	in := &Input{Time: r.now, Ops: ops, Kept: kept, Defers: r.defers, Take: func(_ string, bytes int) bool {
		if r.quota > 0 && used+int64(bytes) > r.quota {
			return false
		}
		used += int64(bytes)
		return true
	}}
	if !r.old {
		decisions := r.decisions(l, ops, kept)
		decisions.Corrections = r.corrections
		decisions.Indexed = !r.unindexed
		decisions.OpensOnce = !r.reopens
		in.Decisions = decisions.Encode()
	}
	if err := l.Apply(&r.rows, in, func(effects *Effects) error { e = effects; return nil }); err != nil {
		r.t.Fatal(err)
	}
	return e
}

// decisions asks the judge about a batch, as the writer does.
func (r *rig) decisions(l *State, ops []Op, kept []Kept) *Decisions {
	if r.judge == nil {
		return &Decisions{}
	}
	speeches, _, err := l.Speeches(ops)
	for _, k := range kept {
		speeches = append(speeches, Speech{Client: wire.ClientID{Tenant: k.Tenant, ID: k.From}, Topic: k.To})
	}
	decisions := DecisionsOf(r.judge, must(speeches, err))
	decisions.Open = OpenOf(speeches, func(_, group string) bool { return r.openGroups[group] })
	return decisions
}

func (r *rig) batch(ops []Op, kept ...Kept) []Answer {
	r.t.Helper()
	e := r.effects(r.l, ops, kept)
	if !r.once {
		if other := r.effects(must(Load(&r.rows)), ops, kept); !reflect.DeepEqual(e, other) {
			r.t.Fatalf("a state that was loaded comes to\n%v\nand not to\n%v", other, e)
		}
	}
	for _, k := range kept {
		r.rows.Keep(k.At, &k)
	}
	_ = r.rows.Commit(e)
	return e.Answers
}

// op makes a command of a client's latest connection.
func (r *rig) op(id string, c Command) Op {
	c.Epoch = cmp.Or(c.Epoch, r.epochs[id])
	return Op{Client: wire.ClientID{ID: id}, Command: c.Encode()}
}

func (r *rig) try(id string, c Command) Answer { r.t.Helper(); return r.batch([]Op{r.op(id, c)})[0] }

func (r *rig) do(id string, c Command) Answer {
	r.t.Helper()
	a := r.try(id, c)
	if a.Code != wire.OK {
		r.t.Fatalf("%s: %s for %+v", id, a.Code, c)
	}
	return a
}

func (r *rig) openOp(id string, o Open) Op {
	r.epoch++
	r.epochs[id] = r.epoch
	o.Owner, o.QueueBytes = cmp.Or(o.Owner, node1), cmp.Or(o.QueueBytes, 1<<30)
	return r.op(id, Command{Open: &o})
}

func (r *rig) open(id string, o Open) Answer { r.t.Helper(); return r.batch([]Op{r.openOp(id, o)})[0] }

func sub(name string, qos uint8) Subscription {
	share, f := filter.Split(name)
	return Subscription{Share: share, Filter: f, QoS: qos}
}

// join opens a session that stays, and subscribes with QoS 2.
func (r *rig) join(id string, filters ...string) {
	r.t.Helper()
	r.open(id, Open{Expiry: Never})
	for _, f := range filters {
		r.do(id, Command{Subscribe: &Subscribe{Subscription: sub(f, 2), Retained: true}})
	}
}

func (r *rig) leave(id string) { r.t.Helper(); r.do(id, Command{Close: &Close{Expiry: Never}}) }

func publishOf(m mqttmsg.Message) *Publish { return &Publish{Message: m.Append(nil)} }

func text(topic, payload string) mqttmsg.Message {
	return mqttmsg.Message{Topic: topic, From: "pub", QoS: 1, Payload: []byte(payload)}
}

func retain(topic, payload string) mqttmsg.Message {
	m := text(topic, payload)
	m.Retain = true
	return m
}

func (r *rig) publish(messages ...mqttmsg.Message) []Answer {
	r.t.Helper()
	var ops []Op
	for _, m := range messages {
		ops = append(ops, r.op("pub", Command{Publish: publishOf(m)}))
	}
	return r.batch(ops)
}

func (r *rig) head(id string) Head { return must(r.l.Head(&HeadQuestion{ID: id, Subscriptions: true})) }

// place is an Item with its message.
type place struct {
	Item
	n uint64
	m *mqttmsg.Message
}

// places returns what a connected session can fetch.
func (r *rig) places(id string) (all []place) {
	r.t.Helper()
	for c := (Cursor{ID: id, Epoch: r.epochs[id]}); ; {
		f := must(r.l.Fetch(&r.rows, []Cursor{c}))
		part := f.Parts[0]
		if part.Lost {
			r.t.Fatalf("%s has lost its session", id)
		}
		c.After = part.After
		for _, item := range part.Items {
			c.After++
			p := place{Item: item, n: c.After}
			if item.Step == Waiting {
				p.m = must(f.Messages[item.Message].Decode())
			}
			all = append(all, p)
		}
		if c.After >= part.Reach {
			return all
		}
	}
}

// queue shows each place by its payload, or by its step.
func (r *rig) queue(id string) string {
	r.t.Helper()
	var shown []string
	for _, p := range r.places(id) {
		switch {
		case p.Step != Waiting:
			shown = append(shown, []string{Received: "(received)", Done: "(done)"}[p.Step])
		case p.m == nil:
			shown = append(shown, "(gone)")
		default:
			shown = append(shown, string(p.m.Payload))
		}
	}
	return strings.Join(shown, " ")
}

func (r *rig) ack(id string, places ...uint64) {
	r.t.Helper()
	r.do(id, Command{Ack: &Ack{Done: places}})
}

// retained shows the retained messages that match a filter.
func (r *rig) retained(name string) string {
	var shown []string
	for q := (RetainedQuestion{Filter: name}); ; {
		page := must(RetainedPageOf(r.l, &r.rows, &q, r.now, r.corrections))
		for _, e := range page.Messages {
			shown = append(shown, string(must(e.Decode()).Payload))
		}
		if page.Next == nil {
			return strings.Join(shown, " ")
		}
		q.After = page.Next
	}
}

// wills empties the outbox, and shows what it had.
func (r *rig) wills() string {
	r.t.Helper()
	out, _, err := r.l.Outbox(1000)
	var shown []string
	sweep := &Sweep{}
	for _, w := range must(out, err) {
		shown, sweep.Sent = append(shown, string(must(mqttmsg.Decode(w.Message)).Payload)), append(sweep.Sent, w.At)
	}
	r.do("", Command{Sweep: sweep})
	return strings.Join(shown, " ")
}

// pass lets time go by, and does the writer's maintenance.
func (r *rig) pass(d time.Duration) {
	r.t.Helper()
	r.now = r.now.Add(d)
	for range 1000 {
		c := must(MaintenanceOf(r.l, r.now, r.corrections))
		var ops []Op
		for _, client := range c.Due {
			ops = append(ops, r.op(client.ID, Command{Expire: &Expire{}}))
		}
		for _, b := range c.Backlogs {
			ops = append(ops, r.op(b.Client.ID, Command{HandOver: &b.HandOver}))
		}
		keys, _, err := ExpiredRetained(&r.rows, nil, r.now, r.corrections)
		if len(must(keys, err)) > 0 {
			ops = append(ops, r.op("", Command{Sweep: &Sweep{Retained: keys}}))
		}
		if c.Sweep != nil {
			ops = append(ops, r.op("", Command{Sweep: c.Sweep}))
		}
		if len(ops) == 0 {
			return
		}
		r.batch(ops)
	}
	r.t.Fatal("the maintenance never ends")
}

func (r *rig) want(what string, got, want any) {
	r.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		r.t.Errorf("%s: %.500v, want %.500v", what, got, want)
	}
}

// wantEmpty checks that nothing is left but the totals.
func (r *rig) wantEmpty() {
	r.t.Helper()
	r.wills()
	r.pass(2 * StreamMemory)
	for k := range r.rows.All() {
		if k != string(TotalsKey()) {
			r.t.Errorf("the row %q is left", k)
		}
	}
	st := must(r.l.Stats())
	st.Dropped = 0
	r.want("usage", r.rows.Usage(""), Usage{})
	r.want("counts", st, Stats{})
	r.want("subscriptions", r.l.Subscriptions(), 0)
	r.want("idle", r.l.Idle(), true)
}

// discard ends sessions.
func (r *rig) discard(ids ...string) {
	r.t.Helper()
	for _, id := range ids {
		r.open(id, Open{CleanStart: true})
	}
}
