package storetest

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// Retainer fills a store of the newest format, and applies its rules.
type Retainer struct {
	T     testing.TB
	Store store.Storage

	retention store.Retention
	sent      uint64
}

func (r *Retainer) must(err error) {
	r.T.Helper()
	if err != nil {
		r.T.Fatal(err)
	}
}

// Apply appends ops in batches as large as those of a busy writer.
func (r *Retainer) Apply(ops ...store.Op) {
	r.T.Helper()
	for some := range slices.Chunk(ops, store.StepOps) {
		r.must(store.AppendAndWait(r.Store, some...))
	}
}

// Message returns the op for a new message.
func (r *Retainer) Message(tenant, from string, to store.Address) store.Op {
	r.sent++
	return store.Op{Kind: store.Send, Tenant: tenant, From: from, To: to, Sender: 1, ID: r.sent, Payload: []byte("hello")}
}

// Greet stores one message in each of the direct conversations with some numbers.
func (r *Retainer) Greet(from, to int) {
	var ops []store.Op
	for i := from; i < to; i++ {
		ops = append(ops, r.Message("", fmt.Sprint("agent", i), customer(i)))
	}
	r.Apply(ops...)
}

// Keep sets the rule of a scope. Nil removes it.
func (r *Retainer) Keep(tenant, group string, rules *store.Rules) {
	setting := store.RuleSetting{Tenant: tenant, Group: group}
	if rules != nil {
		var err error
		setting.Rules, err = wire.Marshal(rules)
		r.must(err)
	}
	r.Apply(setting.Op())
}

// Pass applies the rules as they are at a time.
func (r *Retainer) Pass(now time.Time) {
	r.T.Helper()
	r.must(r.retention.Pass(r.T.Context(), r.Store, now, func() bool { return false }))
}

// changes returns all changes of some kinds.
func (r *Retainer) changes(kinds ...store.Kind) (all []store.Change) {
	for at := store.At(0); at < r.Store.Last(); {
		some, err := r.Store.Feed(r.T.Context(), at)
		r.must(err)
		all, at = append(all, some...), some[len(some)-1].At
	}
	return slices.DeleteFunc(all, func(c store.Change) bool { return !slices.Contains(kinds, c.Kind) })
}

// Count returns the number of changes of some kinds.
func (r *Retainer) Count(kinds ...store.Kind) int { return len(r.changes(kinds...)) }

// IdlePasses checks that a pass with nothing to delete costs the same for ten times the conversations. cost
// returns the rows that some work reads.
func (r *Retainer) IdlePasses(cost func(work func()) int) {
	r.Keep("", "", &store.Rules{Age: time.Hour, Count: 5, Bytes: 1000})
	r.Keep("", "archive", &store.Rules{})
	var costs []int
	for _, conversations := range []int{100, 1000} {
		r.Greet(0, conversations)
		r.Pass(time.Now())
		r.Greet(0, 3)
		costs = append(costs, cost(func() { r.Pass(time.Now()) }))
	}
	if r.T.Logf("rows of an idle pass: %v", costs); costs[0] == 0 || 2*costs[1] > 3*costs[0] {
		r.T.Error("the cost grows with the conversations")
	}
}

// LongConversation checks that a count does not make a pass read the messages that it keeps.
func (r *Retainer) LongConversation(cost func(work func()) int) {
	const kept = 2000
	r.Keep("long", "", &store.Rules{Count: kept})
	grow := func(messages int) {
		ops := make([]store.Op, messages)
		for i := range ops {
			ops[i] = r.Message("long", "ann", store.Address{Name: "bob"})
		}
		r.Apply(ops...)
	}
	grow(kept)
	r.Pass(time.Now())
	before := r.Count(store.Send)
	grow(10)
	if rows := cost(func() { r.Pass(time.Now()) }); rows > kept/10 || r.Count(store.Send) != before {
		r.T.Errorf("a pass read %d rows, and left %d messages too many", rows, r.Count(store.Send)-before)
	}
}

// MarksGoWithMessages checks that no rule keeps the marks of messages that are deleted.
func (r *Retainer) MarksGoWithMessages() {
	room := func(name string) store.Address { return store.AddressOf(wire.ToGroup, name) }
	bob, ann := store.Address{Name: "bob"}, store.Address{Name: "ann"}
	r.Keep("", "", &store.Rules{Age: time.Hour})
	r.Keep("", "archive", &store.Rules{})
	r.Keep("", "short", &store.Rules{Count: 2})
	r.Keep("few", "", &store.Rules{Count: 2})
	var ops []store.Op
	talk := func(tenant string, to, readerSees store.Address, reader string, from, upTo store.Seq) {
		if to.Kind == wire.ToGroup {
			ops = append(ops, store.Op{Kind: store.Join, Tenant: tenant, From: reader, To: to})
		}
		for seq := from; seq <= upTo; seq++ {
			ops = append(ops, r.Message(tenant, "ann", to), store.Op{Kind: store.Read, Tenant: tenant, From: reader, To: readerSees, Seq: seq})
		}
	}
	talk("", room("archive"), room("archive"), "bob", 1, 20)
	talk("", room("lobby"), room("lobby"), "bob", 1, 20)
	talk("", room("short"), room("short"), "eve", 1, 20)
	ops = append(ops, store.Op{Kind: store.Leave, From: "eve", To: room("short")})
	talk("", room("short"), room("short"), "bob", 21, 40)
	talk("few", bob, ann, "bob", 1, 20)
	const many = 2500 // more than one step deletes
	talk("", bob, ann, "bob", 1, many)
	r.Apply(ops...)
	r.Pass(time.Now().Add(2 * time.Hour))
	left := map[string]int{}
	for _, c := range r.changes(store.Read) {
		left[c.Tenant+":"+c.To.Name]++
	}
	// The embedded store keeps the last mark of a membership.
	if left[":archive"] != 20 || left[":short"] != 2 || left["few:ann"] != 2 || left[":lobby"] > 1 || left[":ann"] > 1 {
		r.T.Errorf("these marks are left: %v", left)
	}
	reply, err := r.Store.Ask(r.T.Context(), store.PageQuery{User: "bob", With: ann}, 0)
	if r.must(err); len(reply.Heads) != 1 || reply.Heads[0].Read != many {
		r.T.Errorf("the reader's head is %+v", reply.Heads)
	}
	// Deleting a user must still find the join and the marks that are left.
	r.Apply(store.Op{Kind: store.Leave, From: "bob", To: room("short")})
	r.Apply(store.Op{Kind: store.Erase, From: "bob", To: room("short")}, store.Op{Kind: store.Erase, From: "eve", To: room("short")})
	if slices.ContainsFunc(r.changes(store.Read, store.Join), func(c store.Change) bool { return c.To.Name == "short" }) {
		r.T.Error("marks or joins of deleted users are left")
	}
}

// UnsentMarksStay has a reader of all changes fall behind, and catch up.
func (r *Retainer) UnsentMarksStay() {
	room := store.AddressOf(wire.ToGroup, "short")
	r.Keep("", room.Name, &store.Rules{Count: 2})
	r.Apply(store.Op{Kind: store.Join, From: "bob", To: room})
	var seq store.Seq
	for _, c := range []struct {
		lags  bool
		marks int
	}{{true, 20}, {false, 2}} {
		for range 20 {
			seq++
			r.Apply(r.Message("", "ann", room), store.Op{Kind: store.Read, From: "bob", To: room, Seq: seq})
		}
		r.retention.Unsent = func(context.Context, store.At) bool { return c.lags }
		if r.Pass(time.Now()); r.Count(store.Read) != c.marks || r.Count(store.Send) != 2 {
			r.T.Errorf("%+v: %d marks and %d messages are left", c, r.Count(store.Read), r.Count(store.Send))
		}
	}
}

// EndedMemberships has a user join and leave again and again, while another group keeps everything. spans
// counts the rows of ended memberships.
func (r *Retainer) EndedMemberships(spans func() int) {
	lobby := store.AddressOf(wire.ToGroup, "lobby")
	r.Keep("", "", &store.Rules{Age: time.Hour})
	r.Keep("", "archive", &store.Rules{})
	r.Apply(store.Op{Kind: store.Join, From: "ann", To: lobby})
	var since store.At // of a device that has the first message
	for visit := range 10 {
		r.Apply(store.Op{Kind: store.Join, From: "bob", To: lobby})
		if visit%3 != 2 { // some memberships have no message
			r.Apply(r.Message("", "ann", lobby))
		}
		since = cmp.Or(since, r.Store.Last())
		r.Apply(store.Op{Kind: store.Leave, From: "bob", To: lobby}, r.Message("", "ann", lobby))
	}
	r.Pass(time.Now().Add(2 * time.Hour))
	if joins, leaves := r.Count(store.Join), r.Count(store.Leave); joins != 1 || leaves != 1 || spans() != 1 {
		r.T.Errorf("%d joins, %d leaves and %d spans are left", joins, leaves, spans())
	}
	reply, err := r.Store.Ask(r.T.Context(), store.DeviceQuery{User: "bob", Since: since, Limit: 10}, 0)
	r.must(err)
	if c := reply.Changes; len(c) != 2 || c[0].Kind != store.Leave || c[1].Kind != store.Forget || c[1].Seq != 16 {
		r.T.Errorf("the device learns %+v", c)
	}
}

// SpansOutOfOrder has a user's longest membership begin before an earlier one, in a room that shows all history
// for a while. A device that was away must still learn that all messages are deleted.
func (r *Retainer) SpansOutOfOrder() {
	lobby := store.AddressOf(wire.ToGroup, "lobby")
	say := func(messages int) {
		for range messages {
			r.Apply(r.Message("", "ann", lobby))
		}
	}
	visit := func(allHistory bool, messages int) {
		r.Apply(store.RoomSetting{AllHistory: &allHistory}.Op("", "lobby"))
		r.Apply(store.Op{Kind: store.Join, From: "bob", To: lobby})
		say(messages)
		r.Apply(store.Op{Kind: store.Leave, From: "bob", To: lobby})
	}
	r.Keep("", "", &store.Rules{Age: time.Hour})
	r.Keep("", "archive", &store.Rules{})
	r.Apply(store.Op{Kind: store.Join, From: "ann", To: lobby})
	say(2)
	visit(false, 2) // messages 3 and 4
	visit(true, 3)  // messages 1 to 7
	visit(false, 0)
	since := r.Store.Last()
	r.Pass(time.Now().Add(2 * time.Hour))
	reply, err := r.Store.Ask(r.T.Context(), store.DeviceQuery{User: "bob", Since: since, Limit: 10}, 0)
	r.must(err)
	if c := reply.Changes; len(c) != 1 || c[0].Kind != store.Forget || c[0].Seq != 7 {
		r.T.Errorf("the device learns %+v", c)
	}
}

// RuleChangeEndsPass sets a rule once a pass has begun to delete. The next pass must do what that one has left.
func (r *Retainer) RuleChangeEndsPass() {
	const spared = 10
	const conversations = store.MaxOutdated + spared
	later := time.Now().Add(2 * time.Hour)
	interrupt := func(rule string) { // that deletes one message in each conversation
		before := r.Count(store.Send)
		deleted := func() int { return before - r.Count(store.Send) }
		r.must(r.retention.Pass(r.T.Context(), r.Store, later, func() bool { return deleted() > 0 }))
		if n := deleted(); n != store.MaxOutdated {
			r.T.Errorf("%s: the interrupted pass deleted %d messages", rule, n)
		}
		if r.Pass(later); deleted() != conversations {
			r.T.Errorf("%s: both passes deleted %d messages", rule, deleted())
		}
	}
	r.Keep("", "", &store.Rules{Count: 1})
	r.Pass(later)
	r.Greet(0, conversations)
	r.Greet(0, conversations)
	interrupt("count")
	r.Keep("", "", &store.Rules{Age: time.Hour})
	interrupt("age")
}

// FollowModel makes random messages and rules. After each pass, exactly the messages that the rules keep must be left.
func (r *Retainer) FollowModel(random *rand.Rand) {
	tenants := []string{"", "acme"}
	places := []store.Address{{Name: "bob"}, {Name: "ann"}, store.AddressOf(wire.ToGroup, "a"), store.AddressOf(wire.ToGroup, "b")}
	choices := []*store.Rules{nil, {}, {Age: time.Hour}, {Age: time.Hour}, {Age: 3 * time.Hour}, {Count: 3}, {Bytes: 22}, {Age: time.Hour, Count: 6}}
	rules := map[string]store.Rules{}
	for range 60 {
		var ops []store.Op
		for range random.IntN(12) {
			ops = append(ops, r.Message(tenants[random.IntN(2)], "ann", places[random.IntN(len(places))]))
		}
		r.Apply(ops...)
		if random.IntN(2) == 0 {
			scope := store.RuleSetting{Tenant: tenants[random.IntN(2)], Group: []string{"", "", "a", "b"}[random.IntN(4)]}
			rule := choices[random.IntN(len(choices))]
			if delete(rules, scope.Scope()); rule != nil {
				rules[scope.Scope()] = *rule
			}
			r.Keep(scope.Tenant, scope.Group, rule)
		}
		if random.IntN(10) == 0 { // another process writes
			r.retention = store.Retention{}
		}
		messages, now := r.changes(store.Send), time.Now()
		if len(messages) > 0 { // some are older than an hour
			now = messages[random.IntN(len(messages))].Time.Add(time.Hour)
		}
		r.Pass(now)
		if got, want := numbersOf(r.changes(store.Send)), numbersOf(keptBy(rules, messages, now)); !slices.Equal(got, want) {
			r.T.Fatalf("the rules %+v leave\n%v, want\n%v", rules, got, want)
		}
	}
}

func keptBy(rules map[string]store.Rules, messages []store.Change, now time.Time) (kept []store.Change) {
	later := map[store.Namespace]uint64{}
	for _, c := range slices.Backward(messages) {
		rule, in := store.RuleFor(rules, &c.Op), store.NamespaceOf(&c.Op)
		later[in]++
		switch {
		case rule.Age > 0 && c.Time.Before(now.Add(-rule.Age)):
		case rule.Count > 0 && later[in] > rule.Count:
		case rule.Bytes > 0 && later[in]*uint64(len(c.Payload)) > rule.Bytes:
		default:
			kept = append(kept, c)
		}
	}
	slices.Reverse(kept)
	return kept
}

func numbersOf(changes []store.Change) (numbers []store.At) {
	for i := range changes {
		numbers = append(numbers, changes[i].At)
	}
	return numbers
}

// BenchmarkIdlePass measures a pass with nothing to delete, in a store with more and more conversations.
func BenchmarkIdlePass(b *testing.B, open func(testing.TB) store.Storage) {
	for _, conversations := range []int{2000, 20_000} {
		b.Run(fmt.Sprint("conversations=", conversations), func(b *testing.B) {
			r := &Retainer{T: b, Store: open(b)}
			r.Keep("", "", &store.Rules{Age: time.Hour, Count: 100})
			r.Greet(0, conversations)
			r.Pass(time.Now())
			for b.Loop() {
				r.Pass(time.Now())
			}
		})
	}
}
