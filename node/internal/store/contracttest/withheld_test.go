package contracttest

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/testdata/kit/pgrig"
)

func TestWithheld(t *testing.T) {
	t.Run("embedded", func(t *testing.T) {
		g := openGroup(t, t.TempDir())
		defer g.Close()
		testWithheld(t, g)
	})
	t.Run("postgres", func(t *testing.T) { testWithheld(t, openPostgres(t, pgrig.Start(t).URL("imroute"))) })
}

// sayWithheld is say by somebody who is blocked.
func (u *user) sayWithheld(with, text string, refs ...store.Ref) store.Seq {
	u.t.Helper()
	u.id++
	op := store.Op{Kind: store.Send, To: to(with), Sender: u.sender, ID: u.id, Payload: []byte(text), Refs: refs, Withheld: true}
	a := u.do(op)[0]
	if a.Code != wire.Stored {
		u.t.Fatalf("%s to %s: %+v", text, with, a)
	}
	return a.Seq
}

func (u *user) wantNews(what, heads, missed string) {
	u.t.Helper()
	gotHeads, gotMissed, _ := u.heads(0, 2)
	u.want(what+", heads of "+u.name, gotHeads, heads)
	u.want(what+", messages of "+u.name, gotMissed, missed)
}

func testWithheld(t *testing.T, s testStore) {
	ann, bob := &user{t: t, s: s, name: "ann", sender: 1}, &user{t: t, s: s, name: "bob/web", sender: 2}
	ann.do(store.Op{Kind: store.Upgrade})

	bob.sayWithheld("ann", "one")
	ann.wantNews("a withheld first message", "", "")
	bob.wantNews("a withheld first message", "ann last 1 read 0 seen 0 unread 0 first 1", "b1:one")
	ann.want("tops", ann.ask(store.Question{Tops: true}).Heads[0].Seq, "1")

	bob.say("ann", "two")
	before := s.Last()
	bob.sayWithheld("ann", "three")
	bob.sayWithheld("ann", "four", store.Ref{To: "ann", Seq: 3})
	bob.sayWithheld("ann", "five")
	bob.do(store.Op{Kind: store.Recall, To: to("ann"), Seq: 5})
	ann.wantNews("later ones", "bob last 2 read 1 seen 0 unread 1 first 2", "b2:two")
	ann.want("her page", ann.page("bob", store.Question{Limit: 1}), "b2:two")
	ann.want("forwarded ones", ann.page("bob", store.Question{Refs: 4}), "")
	ann.want("recalls", texts(ann.ask(store.Question{Past: true, Since: before, Limit: 9}).Changes), "")
	bob.want("his page", bob.page("ann", store.Question{}), "b1:one b2:two b3:three b4:four b5:-")
	bob.want("his device", bob.ask(store.Question{With: to("ann"), Limit: 1}).Changes[0].From, "bob/web")

	forward := store.Op{Kind: store.Send, To: to("eve"), Sender: 9, ID: 1, Refs: []store.Ref{{To: "bob", Seq: 3}}}
	ann.want("she forwards one", ann.do(forward)[0].Code, "gone")
	ann.want("she recalls one", ann.do(store.Op{Kind: store.Recall, To: to("bob"), Seq: 3})[0].Code, "gone")

	ann.do(store.Op{Kind: store.Read, To: to("bob"), Seq: 2, Withheld: true})
	bob.want("her mark", bob.ask(store.Question{With: to("ann")}).Heads[0].Seen, "0")

	bob.say("ann", "six")
	ann.wantNews("after the block", "bob last 6 read 2 seen 0 unread 1 first 2", "b2:two b6:six")

	top := bob.sayWithheld("ann", "seven")
	ann.do(store.Op{Kind: store.Erase, To: to("bob"), Seq: top})
	bob.wantNews("after her deletion", "", "")
	ann.want("tops after her deletion", len(ann.ask(store.Question{Tops: true}).Heads), "0")
}

// An edit has the whole text, so it must not reach a recipient that the message did not.
func TestEditOfUninvitedMessageIsUninvited(t *testing.T) {
	run := func(t *testing.T, s testStore) {
		eve := &user{t: t, s: s, name: "eve", sender: 1}
		eve.do(store.Op{Kind: store.Upgrade})
		sent := eve.do(store.Op{Kind: store.Send, To: to("lock"), Sender: 1, ID: 1, Payload: []byte("hi"), Uninvited: true, Relay: 7})[0]
		eve.do(store.Op{Kind: store.Edit, To: to("lock"), Sender: 1, Seq: sent.Seq, Payload: []byte("open")})
		r, err := s.Ask(t.Context(), store.QuestionOf(store.FeedQuery{AllTenants: true, Limit: 9}), s.Last())
		if err != nil || len(r.Changes) != 2 {
			t.Fatalf("got %+v: %v", r.Changes, err)
		}
		for _, c := range r.Changes {
			if !c.Uninvited || c.Relay != 7 {
				t.Errorf("got %+v", c)
			}
		}
	}
	t.Run("embedded", func(t *testing.T) {
		g := openGroup(t, t.TempDir())
		defer g.Close()
		run(t, g)
	})
	t.Run("postgres", func(t *testing.T) { run(t, openPostgres(t, pgrig.Start(t).URL("imroute"))) })
}
