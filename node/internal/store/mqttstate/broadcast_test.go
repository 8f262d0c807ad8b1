package mqttstate_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	. "imroute/node/internal/store/mqttstate"

	"imroute/testdata/kit/seed"
)

// fleet returns a rig with absent sessions that subscribe to "all", in two ways. Some have small queues.
func fleet(t testing.TB, size int, defers bool) (r *rig, ids []string) {
	r = newRig(t)
	r.defers, r.once = defers, true
	var ops []Op
	for i := range size {
		id, open := fmt.Sprint("d", i), Open{Expiry: Never}
		if i%50 == 0 {
			open.QueueBytes = 500
		}
		ids = append(ids, id)
		ops = append(ops, r.openOp(id, open),
			r.op(id, Command{Subscribe: &Subscribe{Subscription: Subscription{Filter: "all", QoS: 1, ID: uint32(i % 2)}}}),
			r.op(id, Command{Close: &Close{Expiry: Never}}))
	}
	r.batch(ops)
	return r, ids
}

func (r *rig) broadcastOp(payload string) Op {
	return r.op("pub", Command{Publish: publishOf(text("all", payload))})
}

func (r *rig) rowsWrittenBy(op Op) int {
	e := r.effects(r.l, []Op{op}, nil)
	_ = r.rows.Commit(e)
	return len(e.Rows)
}

func TestRowsOfABroadcast(t *testing.T) {
	r, _ := fleet(t, 3000, true)
	r.want("rows of the publish", r.rowsWrittenBy(r.broadcastOp("hello")), 5)
	steps := 0
	for ; must(r.l.Maintenance(r.now)).Sweep != nil; steps++ {
		if rows := r.rowsWrittenBy(r.op("", Command{Sweep: &Sweep{}})); rows > 1030 {
			t.Errorf("a step writes %d rows", rows)
		}
		r.l = must(Load(&r.rows)) // another writer continues
	}
	r.want("steps", steps, 6)
	r.join("d2999")
	r.want("queue", r.queue("d2999"), "hello")
}

func TestBroadcastsWithoutSweepsStayBounded(t *testing.T) {
	r, _ := fleet(t, 600, true)
	for range 200 {
		r.rowsWrittenBy(r.broadcastOp("x"))
	}
	if waiting := len(must(r.rows.Scan([]Range{{From: []byte("g"), To: []byte("h"), Limit: 400}}))[0]); waiting > 150 {
		t.Errorf("%d rows of broadcasts wait", waiting)
	}
}

func TestSearchFindsADeferredBroadcast(t *testing.T) {
	r, _ := fleet(t, 600, true)
	r.publish(text("all", "secret"))
	for q := (&Search{User: "pub"}); q != nil; {
		found := must(r.l.Search(&r.rows, *q))
		r.do("", Command{Purge: &found.Purge})
		q = found.Next
	}
	r.join("d1")
	r.want("queue", r.queue("d1"), "(gone)")
}

func TestExportHasADeferredBroadcast(t *testing.T) {
	r, _ := fleet(t, 600, true)
	r.publish(text("all", "written"))
	r.pass(0)
	r.publish(text("all", "deferred"))
	var payloads []string
	for q, more := (ExportQuestion{ID: "d1"}), true; more; more = q.After != 0 {
		page := must(r.l.Export(&r.rows, &q))
		for _, e := range page.Messages {
			payloads = append(payloads, string(must(e.Decode()).Payload))
		}
		q.After = page.Next
	}
	r.want("queue", payloads, "[written deferred]")
}

// fleetOps returns a batch in which a few sessions come and go between broadcasts.
func (r *rig) fleetOps(random *rand.Rand) (ops []Op) {
	for range 1 + random.IntN(8) {
		id, payload := pick(random, "d0", "d1", "d2", "d550", "d599"), fmt.Sprint(random.IntN(1000))
		switch s := sub(pick(random, "all", "#", "own", "$share/g/all"), 1); random.IntN(8) {
		case 0, 1:
			change := pick(random, Command{Subscribe: &Subscribe{Subscription: s}}, Command{Unsubscribe: &s})
			will := &Will{Message: publishOf(text("all", "will")).Message}
			open := Open{Expiry: Never, CleanStart: random.IntN(8) == 0, Will: will}
			ops = append(ops, r.openOp(id, open), r.op(id, change))
		case 2, 3:
			ops = append(ops, r.op(id, Command{Close: &Close{Expiry: Never, SendWill: true}}))
		case 4:
			ops = append(ops, r.op("", Command{Sweep: &Sweep{}}))
		case 5:
			ops = append(ops, r.op("pub", Command{Publish: publishOf(text("own", payload))}))
		default:
			ops = append(ops, r.broadcastOp(payload))
		}
	}
	return ops
}

// TestDeferringChangesNoQueue also loads the MQTT state anew for each batch, see rig.
func TestDeferringChangesNoQueue(t *testing.T) {
	from := seed.Of(t)
	story := func(defers bool) (seen []string) {
		r, ids := fleet(t, 600, defers)
		r.once = !defers
		random := rand.New(rand.NewPCG(from, 1))
		for range 25 {
			for _, a := range r.batch(r.fleetOps(random)) {
				seen = append(seen, fmt.Sprint(a.Code, a.Found, a.Dropped))
			}
			seen = append(seen, fmt.Sprint(must(r.l.Stats()), r.rows.Usage(""), must(r.l.List(&ListQuestion{Limit: 5}))))
		}
		r.once = true
		for _, id := range []string{"d0", "d1", "d2", "d3", "d50", "d550", "d598", "d599"} {
			r.join(id)
			seen = append(seen, r.queue(id))
		}
		var ends []Op
		for _, id := range ids {
			ends = append(ends, r.op(id, Command{Discard: &Discard{Exact: true}}))
		}
		r.batch(ends)
		r.wantEmpty()
		return seen
	}
	if got, want := story(true), story(false); !reflect.DeepEqual(got, want) {
		t.Errorf("got\n%q, want\n%q", got, want)
	}
}

func BenchmarkDeferredBroadcast(b *testing.B) {
	r, _ := fleet(b, 100_000, true)
	for b.Loop() {
		r.rowsWrittenBy(r.broadcastOp("x"))
	}
}
