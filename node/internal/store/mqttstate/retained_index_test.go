package mqttstate_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	. "imroute/node/internal/store/mqttstate"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
)

// meteredRows counts the rows that are read.
type meteredRows struct {
	Rows
	read int
}

func (m *meteredRows) Get(keys [][]byte) ([][]byte, error) {
	m.read += len(keys)
	return m.Rows.Get(keys)
}

func (m *meteredRows) Scan(ranges []Range) ([][]Row, error) {
	found, err := m.Rows.Scan(ranges)
	for _, rows := range found {
		m.read += len(rows)
	}
	return found, err
}

// newPlant retains the state of each device.
func newPlant(t *testing.T, devices, sites int) *rig {
	r := newRig(t)
	r.once = true
	var states []mqttmsg.Message
	for i := range devices {
		states = append(states, retain(fmt.Sprintf("plant/site-%d/dev-%d/state", i%sites, i), fmt.Sprint(i)))
	}
	r.publish(states...)
	return r
}

func (r *rig) subscribeRetained(id, name string) Op {
	return r.op(id, Command{Subscribe: &Subscribe{Subscription: sub(name, 1), Retained: true}})
}

func TestInnerWildcardsReadOnlyTheirMatches(t *testing.T) {
	for _, size := range []struct{ devices, sites int }{{100, 10}, {5000, 10}, {5000, 5000}} {
		r := newPlant(t, size.devices, size.sites)
		r.publish(retain("plant/site-7/gate", "x"), retain("plant/name", "x"), retain("plant/site-7/dev-7/alarm", "x"))
		r.join("a")
		for i, name := range []string{"plant/+/dev-77/#", "+/+/dev-77/state", "+/+/gate", "plant/+", "+/site-7/+/alarm"} {
			what, rows := fmt.Sprint(name, size), &meteredRows{Rows: &r.rows}
			page := must(r.l.RetainedPage(rows, &RetainedQuestion{Filter: name}, r.now))
			r.want(what+": messages, rows and cursor of a page", []int{len(page.Messages), rows.read, len(page.Next)}, "[1 2 0]")

			rows.read = 0
			in := &Input{
				Time: r.now, Ops: []Op{r.subscribeRetained("a", name)}, Decisions: (&Decisions{Indexed: true}).Encode(),
				Take: func(string, int) bool { return true },
			}
			err := r.l.Apply(rows, in, func(e *Effects) error {
				if visited := e.Answers[0].Scanned(); visited > 3 || rows.read > 3 {
					t.Errorf("%s: a subscription visits %d keys and reads %d rows", what, visited, rows.read)
				}
				return r.rows.Commit(e)
			})
			r.want(what+": queued", must(r.head("a").Tail, err), i+1)
		}
	}
}

// A batch without Decisions.Indexed must have the answers that a copy without the index gives.
func TestCrowdWithInnerWildcards(t *testing.T) {
	const topics, crowd = 2000, 600
	for unindexed, want := range map[bool]int{false: crowd, true: MaxRetainedScan/topics + 1} {
		r := newPlant(t, topics, 10)
		r.unindexed = unindexed
		var opens, subscribes []Op
		for i := range crowd {
			id := fmt.Sprint("dev-", i)
			opens = append(opens, r.openOp(id, Open{Expiry: Never}))
			subscribes = append(subscribes, r.subscribeRetained(id, "plant/+/"+id+"/#"))
		}
		r.batch(opens)
		granted := slices.DeleteFunc(r.batch(subscribes), func(a Answer) bool { return a.Code != wire.OK })
		r.want("granted", len(granted), want)
		r.want("queue", r.queue("dev-7"), "7")
	}
}

// The levels x and y are both common, but only the last topic has both.
func TestPageEndsALongSearch(t *testing.T) {
	r := newRig(t)
	messages := []mqttmsg.Message{retain("z/x/y", "both")}
	for i := range 1500 {
		messages = append(messages, retain(fmt.Sprint(i, "/x/other"), "x"), retain(fmt.Sprint(i, "/other/y"), "y"))
	}
	r.publish(messages...)
	first := must(r.l.RetainedPage(&r.rows, &RetainedQuestion{Filter: "+/x/y"}, r.now))
	r.want("the first page is empty, and not the last", len(first.Messages) == 0 && first.Next != nil, true)
	r.want("all pages", r.retained("+/x/y"), "both")
}

func TestIndexAgreesWithMatch(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	levels := []string{"a", "a", "a!", "", "$s", strings.Repeat("long", 130), strings.Repeat("d/", 15) + "d"}
	path := func(from []string) string {
		parts := make([]string, 2+random.IntN(2))
		for i := range parts {
			parts[i] = from[random.IntN(len(from))]
		}
		return strings.Join(parts, "/")
	}
	r, model := newRig(t), map[string]mqttmsg.Message{}
	for round := range 150 {
		ops := []Op{r.openOp("a", Open{CleanStart: true, Expiry: Never})}
		for i := range 4 {
			m := retain(path(levels), fmt.Sprint(round, ".", i))
			switch i {
			case 0:
				m.Payload = nil
			case 1:
				m.Expires = r.now.Add(5 * time.Second).UnixMilli()
			}
			model[m.Topic] = m
			ops = append(ops, r.op("pub", Command{Publish: publishOf(m)}))
		}
		name := path(slices.Concat(levels, slices.Repeat([]string{"+"}, 6))) + []string{"", "/#"}[random.IntN(2)]
		r.batch(append(ops, r.subscribeRetained("a", name)))

		var want, paged []string
		for topic, m := range model {
			if filter.Match(name, topic) && m.Payload != nil && (m.Expires == 0 || m.Expires > r.now.UnixMilli()) {
				want = append(want, string(m.Payload))
			}
		}
		for q, more := (RetainedQuestion{Filter: name, Limit: 2}), true; more; {
			page := must(r.l.RetainedPage(&r.rows, &q, r.now))
			for _, e := range page.Messages {
				paged = append(paged, string(must(e.Decode()).Payload))
			}
			q.After, more = page.Next, page.Next != nil
		}
		slices.Sort(want)
		slices.Sort(paged)
		r.want("pages of "+name, paged, want)
		r.want("queue of "+name, slices.Sorted(strings.FieldsSeq(r.queue("a"))), want)
		r.pass(time.Second)
	}
}

// The test sets the MQTT state's count of topics, because a million rows would take minutes.
func TestLimitOfTheRetainedIndex(t *testing.T) {
	const limit, devices = 1_048_576, 100
	r := newPlant(t, devices, 10)
	for i, step := range []struct {
		topics  int64
		indexed bool
	}{{limit, true}, {limit + 1, false}, {2 * limit, false}, {limit, true}} {
		r.l.Retained = step.topics - 1
		id := fmt.Sprint("new-", i)
		r.publish(retain("plant/site-1/"+id+"/state", id))
		r.join(id)
		answer := r.batch([]Op{r.subscribeRetained(id, "plant/+/"+id+"/#")})[0]
		r.want(id+": the search used the index", answer.Scanned() < devices, step.indexed)
		r.want(id+": queue", r.queue(id), id)
		for earlier := range i + 1 {
			name := fmt.Sprint("new-", earlier)
			r.want(id+": pages", r.retained("plant/+/"+name+"/#"), name)
		}
	}
}
