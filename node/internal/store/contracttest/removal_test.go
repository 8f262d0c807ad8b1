package contracttest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
)

// inUpgradedStores runs a test on both stores in their newest format.
func inUpgradedStores(t *testing.T, test func(*testing.T, testStore)) {
	run := func(t *testing.T, s testStore) {
		(&user{t: t, s: s, name: "-"}).do(store.Op{Kind: store.Upgrade})
		test(t, s)
	}
	t.Run("embedded", func(t *testing.T) {
		g := openGroup(t, t.TempDir())
		defer g.Close()
		run(t, g)
	})
	t.Run("postgres", func(t *testing.T) {
		run(t, openPostgres(t, pgrig.Start(t).URL("imroute")))
	})
}

// place names a message as one user sees it.
type place struct {
	with store.Address
	seq  store.Seq
}

// cache is a device that keeps every text until it learns that the text is gone.
type cache struct {
	*user
	at     store.At
	texts  map[place]string
	leaves int
}

func newCache(u *user) *cache { return &cache{user: u, texts: map[place]string{}} }

func (d *cache) sync(limit int) {
	d.t.Helper()
	for more := true; more; {
		q := store.Question{Tenant: "t", User: d.name, Since: d.at, Limit: limit, Device: true}
		r, err := d.s.Ask(d.t.Context(), q, d.s.Last())
		if err != nil || r.More && r.At <= d.at {
			d.t.Fatalf("from %d to %d: %v", d.at, r.At, err)
		}
		for _, c := range r.Changes {
			if c.At <= d.at || c.At > r.At {
				d.t.Fatalf("change %d comes after %d, in a reply up to %d", c.At, d.at, r.At)
			}
			d.take(c)
		}
		d.at, more = r.At, r.More
	}
}

func (d *cache) take(c store.Change) {
	d.at = c.At
	switch p := (place{c.Seen(d.name), c.Seq}); c.Kind {
	case store.Send:
		if !c.Gone {
			d.texts[p] = string(c.Payload)
		}
	case store.Leave:
		d.leaves++
	case store.Recall:
		delete(d.texts, p)
	default:
		maps.DeleteFunc(d.texts, func(old place, _ string) bool { return old.with == p.with && old.seq <= p.seq })
	}
}

// world is a model of who may have which text.
type world struct {
	random  *rand.Rand
	users   []*user
	members map[string]bool // of the one group
	said    []*saying
}

type saying struct {
	text  string
	by    *user
	with  string // as its author names the conversation
	seq   store.Seq
	at    store.At
	users map[string]bool // for whom it is; true: the user has left since
}

func (s *saying) between(a, b string) bool {
	return s.with == b && (b == "#g" || s.by.name == a) || s.with == a && s.by.name == b
}

func (w *world) remove(gone func(*saying) bool) {
	for _, s := range w.said {
		if gone(s) {
			s.users = nil
		}
	}
}

func (w *world) leave(u *user) {
	u.do(store.Op{Kind: store.Leave, To: to("#g")})
	delete(w.members, u.name)
	for _, s := range w.said {
		if _, had := s.users[u.name]; had && s.with == "#g" {
			s.users[u.name] = true
		}
	}
}

func (w *world) step() {
	u, with := w.users[w.random.IntN(len(w.users))], w.users[w.random.IntN(len(w.users))].name
	if w.random.IntN(3) > 0 {
		with = "#g"
	}
	var old *saying
	if len(w.said) > 0 {
		old = w.said[len(w.said)-1-w.random.IntN(min(len(w.said), 30))]
	}
	switch n := w.random.IntN(100); {
	case n < 55 || old == nil:
		s := &saying{text: fmt.Sprint("text ", len(w.said)), by: u, with: with, users: map[string]bool{u.name: false, with: false}}
		if with == "#g" {
			s.users = maps.Clone(w.members)
		}
		s.seq = u.say(with, s.text)
		s.at = u.s.Last()
		w.said = append(w.said, s)
	case n < 67:
		u.do(store.Op{Kind: store.Join, To: to("#g")})
		w.members[u.name] = false
	case n < 75:
		w.leave(u)
	case n < 80:
		u.do(store.Op{Kind: store.Read, To: to(with), Seq: 1 << 40})
	case n < 93:
		old.by.do(store.Op{Kind: store.Recall, To: to(old.with), Seq: old.seq})
		old.users = nil
	case n < 97:
		old.by.do(store.Op{Kind: store.Forget, To: to(old.with), Seq: old.seq})
		w.remove(func(s *saying) bool { return s.between(old.by.name, old.with) && s.seq <= old.seq })
	case with == "#g":
		w.leave(u)
		u.do(store.Op{Kind: store.Erase, To: to(with)})
		for _, s := range w.said {
			if s.with == with {
				delete(s.users, u.name)
			}
		}
	default:
		for _, h := range u.ask(store.Question{With: to(with)}).Heads {
			u.do(store.Op{Kind: store.Erase, To: to(with), Seq: h.Seq})
		}
		w.remove(func(s *saying) bool { return s.between(u.name, with) })
	}
}

// check wants no text that is gone, and all others. A limit may leave out those of present
// conversations.
func (w *world) check(d *cache, before store.At, limited bool) {
	d.t.Helper()
	texts := slices.Collect(maps.Values(d.texts))
	for _, s := range w.said {
		left, may := s.users[d.name]
		switch has := slices.Contains(texts, s.text); {
		case has && !may:
			d.t.Fatalf("%s keeps %+v", d.name, s)
		case !has && may && s.at > before && (left || !limited):
			d.t.Fatalf("%s lacks %+v", d.name, s)
		}
	}
}

// TestDevicesFollowTheModel: devices come back at random moments, while users join, leave, recall,
// and are deleted.
func TestDevicesFollowTheModel(t *testing.T) {
	inUpgradedStores(t, func(t *testing.T, s testStore) {
		w := &world{random: rand.New(rand.NewPCG(1, 2)), members: map[string]bool{}}
		var devices []*cache
		for i := range 3 {
			u := &user{t: t, s: s, name: fmt.Sprint("u", i), sender: uint64(i + 1)}
			w.users, devices = append(w.users, u), append(devices, newCache(u), newCache(u))
		}
		for range 600 {
			w.step()
			if i := w.random.IntN(5 * len(devices)); i < len(devices) {
				d, limit := devices[i], []int{1, store.MaxPage}[i%2]
				before := d.at
				d.sync(limit)
				w.check(d, before, limit == 1)
			}
		}
	})
}

// TestRemovalsOutliveTheirChanges: retention takes the recall, the leave, and at last its own change.
func TestRemovalsOutliveTheirChanges(t *testing.T) {
	inUpgradedStores(t, func(t *testing.T, s testStore) {
		alice, bob := &user{t: t, s: s, name: "alice", sender: 1}, newCache(&user{t: t, s: s, name: "bob"})
		bob.do(store.Op{Kind: store.Join, To: to("#g")})
		direct, group := alice.say("bob", "direct"), alice.say("#g", "group")
		bob.sync(10)
		bob.want("texts", len(bob.texts), "2")
		bob.do(store.Op{Kind: store.Leave, To: to("#g")})
		alice.do(store.Op{Kind: store.Recall, To: to("bob"), Seq: direct}, store.Op{Kind: store.Recall, To: to("#g"), Seq: group})
		rule, err := wire.Marshal(store.Rules{Age: time.Hour})
		if err != nil {
			t.Fatal(err)
		}
		apply := func(ops ...store.Op) {
			done := make(chan error, 1)
			s.Append(ops, func(_ []store.Answer, err error) { done <- err })
			if err := <-done; err != nil {
				t.Fatal(err)
			}
		}
		apply(store.Op{Kind: store.Rule, Payload: rule})
		for range 2 {
			ops, _, err := s.Outdated(t.Context(), time.Now().Add(2*time.Hour), nil)
			if err != nil {
				t.Fatal(err)
			}
			apply(ops...)
		}
		bob.want("what is left", len(slices.DeleteFunc(everything(t, s), func(c store.Change) bool { return c.Kind == 0 })), "0")
		bob.sync(10)
		bob.want("texts and leaves", fmt.Sprint(len(bob.texts), bob.leaves), "0 1")
	})
}

// TestLongPast: more messages and recalls of an ended membership than one reply has.
func TestLongPast(t *testing.T) {
	inUpgradedStores(t, func(t *testing.T, s testStore) {
		alice, bob := &user{t: t, s: s, name: "alice"}, newCache(&user{t: t, s: s, name: "bob"})
		bob.do(store.Op{Kind: store.Join, To: to("#g")})
		var sends, recalls []store.Op
		for id := range uint64(2*store.MaxPage + 500) {
			sends = append(sends, store.Op{Kind: store.Send, To: to("#g"), Sender: 1, ID: id + 1, Payload: make([]byte, 600)})
		}
		for _, a := range alice.do(sends...) {
			recalls = append(recalls, store.Op{Kind: store.Recall, To: to("#g"), Seq: a.Seq})
		}
		bob.do(store.Op{Kind: store.Leave, To: to("#g")})
		bob.sync(1)
		bob.want("texts and leaves", fmt.Sprint(len(bob.texts), bob.leaves), "2500 1")
		alice.do(recalls...)
		bob.sync(1)
		bob.want("texts and leaves", fmt.Sprint(len(bob.texts), bob.leaves), "0 1")
	})
}

// TestHugePast: a device continues anywhere in a membership that fills several replies, after which
// the group has said much more.
func TestHugePast(t *testing.T) {
	tier.Long(t, "stores 26,000 messages")
	g := openGroup(t, t.TempDir())
	defer g.Close()
	alice, bob := &user{t: t, s: g, name: "alice"}, &user{t: t, s: g, name: "bob"}
	alice.do(store.Op{Kind: store.Upgrade})
	var said []store.Answer
	say := func(thousands int) {
		for range thousands {
			ops := make([]store.Op, 1000)
			for i := range ops {
				ops[i] = store.Op{Kind: store.Send, To: to("#g"), Sender: 1, ID: uint64(len(said) + i + 1), Payload: []byte("x")}
			}
			said = append(said, alice.do(ops...)...)
		}
	}
	bob.do(store.Op{Kind: store.Join, To: to("#g")})
	say(25)
	span := len(said)
	bob.do(store.Op{Kind: store.Leave, To: to("#g")})
	say(1)
	for _, has := range []int{1, 777, span - 11_000, span - 1, span} {
		device := newCache(bob)
		device.at = said[has-1].At
		device.sync(1)
		bob.want("texts and leaves", fmt.Sprint(len(device.texts), device.leaves), fmt.Sprint(span-has, 1))
	}
}

// TestEraseLeavesNoMarks: only the changes that tell the devices still name the user.
func TestEraseLeavesNoMarks(t *testing.T) {
	inUpgradedStores(t, func(t *testing.T, s testStore) {
		bob, carol := &user{t: t, s: s, name: "bob", sender: 1}, &user{t: t, s: s, name: "carol/phone", sender: 2}
		carol.do(store.Op{Kind: store.Join, To: to("#g")})
		var last store.Seq
		for range 2 {
			bob.do(store.Op{Kind: store.Read, To: to("carol"), Seq: carol.say("bob", "hello")})
			last = bob.say("carol", "hello")
			carol.do(store.Op{Kind: store.Read, To: to("bob"), Seq: last})
			own := carol.say("#g", "hello")
			carol.do(store.Op{Kind: store.Read, To: to("#g"), Seq: own}, store.Op{Kind: store.Recall, To: to("#g"), Seq: own})
		}
		erase := store.Op{Kind: store.Erase, To: to("#g")}
		carol.want("a member", carol.do(erase)[0].Code, "refused")
		carol.do(store.Op{Kind: store.Leave, To: to("#g")})
		carol.do(erase, store.Op{Kind: store.Erase, To: to("bob"), Seq: last})
		var named []store.Kind
		for _, c := range everything(t, s) {
			if c.Kind != 0 && strings.Contains(c.From+c.To.Name, "carol") {
				named = append(named, c.Kind)
			}
		}
		carol.want("changes with the name", named, fmt.Sprint([]store.Kind{store.Leave, store.Erase, store.Erase}))
		carol.want("groups with her messages", carol.ask(store.Question{Written: true}).Members, "[]")
		bob.want("bob's list", len(bob.ask(store.Question{}).Heads), "0")
	})
}
