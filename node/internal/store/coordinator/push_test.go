package coordinator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"imroute/mesh/wire"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/store"
	"imroute/node/internal/store/embedded"
	"imroute/node/webhook"
)

// phones is a pusher over a real state. The test sets the time, and who is connected.
type phones struct {
	store.Reading
	t      *testing.T
	state  *embedded.State
	pusher pusher
	now    time.Duration
	online map[string]bool
	noted  store.At
	broken string // questions about this user fail
	events []webhook.Event
}

func newPhones(t *testing.T) *phones {
	s, err := embedded.OpenState(embedded.StateConfig{Dir: "state", FS: vfs.NewMem(), Log: slog.Default(), Fatal: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	p := &phones{t: t, state: s, online: map[string]bool{}}
	p.pusher = pusher{
		wall:  walltime.New(nil),
		store: p, unnoticed: time.Minute, unconfirmed: map[wire.ClientID]*unconfirmed{},
		connected: func(user wire.ClientID) bool { return p.online[user.ID] },
		deliver:   func(e []webhook.Event) bool { p.events = append(p.events, e...); return true },
	}
	return p
}

func (p *phones) Ask(_ context.Context, q store.Query, known store.At) (store.Reply, error) {
	if p.broken != "" && store.QuestionOf(q).User == p.broken {
		return store.Reply{}, errors.New("the database is away")
	}
	return p.state.Ask(q, known)
}

func (p *phones) Feed(_ context.Context, after store.At) ([]store.Change, error) {
	return p.state.Feed(after)
}

func (p *phones) Pushed(context.Context, time.Time) (store.At, error) { return p.noted, nil }

func (p *phones) do(op store.Op) {
	op.Sender, op.ID = 1, p.state.Index()+1
	if _, err := p.state.Apply(op.ID, time.Unix(1, 0), []store.Op{op}); err != nil {
		p.t.Fatal(err)
	}
}

func (p *phones) say(from, to, text string) {
	p.do(store.Op{Kind: store.Send, From: from, To: store.Address{Name: to}, Payload: []byte(text)})
}

// after lets time pass. It wants a position for the next writer, and events as "user text unread".
func (p *phones) after(d time.Duration, position store.At, want ...string) {
	p.t.Helper()
	p.events = nil
	for p.pusher.at < p.state.Last() {
		if err := p.pusher.follow(p.t.Context(), p.now); err != nil {
			p.t.Fatal(err)
		}
	}
	p.now += d
	done, err := p.pusher.review(p.t.Context(), p.now)
	var got []string
	for _, e := range p.events {
		got = append(got, fmt.Sprintf("%s %s %d", e.Client, e.Text, e.Unread))
	}
	if err != nil || done != position || !slices.Equal(got, want) {
		p.t.Fatalf("position %d, events %q, %v; want %d, %q", done, got, err, position, want)
	}
}

func TestUnconfirmedMessagesExpire(t *testing.T) {
	p := newPhones(t)
	p.say("carol", "bob", "old")
	p.after(0, 1, "bob old 1")

	p.online["bob"] = true
	p.say("alice", "bob", "arrived")
	p.after(50*time.Second, 1)
	p.say("alice", "bob", "lost")
	p.after(10*time.Second, 2)

	p.online["bob"] = false
	p.after(time.Second, 2)               // he may be moving to another node
	p.after(time.Second, 3, "bob lost 3") // the badge counts the old conversation, too
	if len(p.pusher.unconfirmed) > 0 {
		t.Error("a user who is away takes memory")
	}
}

func TestReadMessageWakesNobody(t *testing.T) {
	p := newPhones(t)
	p.online["bob"] = true
	p.say("alice", "bob", "read")
	p.say("bob", "bob", "his own")
	p.say("alice", "bob", "unread")
	p.do(store.Op{Kind: store.Read, From: "bob", To: store.Address{Name: "alice"}, Seq: 1})
	p.after(0, 0)
	p.online["bob"] = false
	p.after(reconnects, 4, "bob unread 1")
}

func TestManyUnconfirmedMessages(t *testing.T) {
	p := newPhones(t)
	p.online["bob"] = true
	var want []string
	for i := range 3 * store.MaxPage {
		p.say("alice", "bob", fmt.Sprint(i))
		want = append(want, fmt.Sprint("bob ", i, store.MaxUnread))
	}
	p.after(0, 0)
	p.online["bob"] = false
	p.after(reconnects, p.state.Last(), want...)
}

func TestFailedQuestionSkipsNoMessage(t *testing.T) {
	p := newPhones(t)
	p.say("alice", "bob", "one")
	p.say("alice", "carol", "two")
	p.broken = "carol"
	if err := p.pusher.follow(t.Context(), 0); err == nil || p.pusher.at != 0 {
		t.Errorf("position %d, %v", p.pusher.at, err)
	}
}

func TestRestoredPositionCounts(t *testing.T) {
	p := newPhones(t)
	p.say("alice", "bob", "old")
	p.say("alice", "bob", "new")
	p.noted = 1
	p.after(0, 2, "bob new 2")
}

func TestPushToGroups(t *testing.T) {
	p, team := newPhones(t), store.Address{Kind: wire.ToGroup, Name: "team"}
	join := func(user string) { p.do(store.Op{Kind: store.Join, From: user, To: team}) }
	hello := store.Op{Kind: store.Send, From: "alice/phone", To: team, Payload: []byte("hello")}
	join("alice")
	join("bob")
	p.do(hello)
	join("late")
	p.after(0, 4, "bob hello 1")
	for i := range pushMembers {
		join(fmt.Sprint("u", i))
	}
	p.do(hello)
	p.after(0, p.state.Last(), " hello 0")
}

func TestLongTextIsCut(t *testing.T) {
	p := newPhones(t)
	p.say("alice", "bob", strings.Repeat("€", pushBytes))
	p.after(0, 1, "bob "+strings.Repeat("€", pushBytes/3)+" 1")
	if !p.events[0].Truncated {
		t.Error("the event does not say so")
	}
}

// TestManyConversations: the badge counts only some conversations. Marks count in all of them.
func TestManyConversations(t *testing.T) {
	p := newPhones(t)
	for i := range 2 * store.BadgeHeads {
		p.say("shop", fmt.Sprint(i), "offer")
	}
	p.pusher.at = p.state.Last()
	for i := range 20 {
		p.say(fmt.Sprint(i), "shop", "read")
		p.do(store.Op{Kind: store.Read, From: "shop", To: store.Address{Name: fmt.Sprint(i)}, Seq: 2})
	}
	p.say("20", "shop", "unread")
	p.after(0, p.state.Last(), "shop unread 1")
}
