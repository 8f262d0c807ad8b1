package chattest

import (
	"fmt"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
)

func TestReactions(t *testing.T) {
	inEachStore(t, 2, nil, stories{
		"reach every device": reactionsReachEveryDevice,
		"are no messages":    reactionsAreNoMessages,
		"refusals":           reactionRefusals,
		"of a deleted user":  reactionsOfADeletedUser,
	})
}

func (d *device) react(with string, seq uint64, key string) error {
	return d.React(d.w.ctx(), address(with), seq, key)
}

func reactionsReachEveryDevice(w *world) {
	w.addMembers("room", "ann", "bob", "cem")
	ann, bob, away, cem := w.device("ann"), w.device("bob/phone"), w.device("bob/laptop"), w.device("cem")
	seq := ann.say("#room", "lunch?")
	w.check(bob.react("#room", seq, "🍕"))
	away.shows("lunch?[🍕 1 own]")
	away.leave()
	for range 2 { // a repeat changes nothing
		w.check(cem.react("#room", seq, "🍕"))
		w.check(bob.Unreact(w.ctx(), address("#room"), seq, "🍕"))
		w.check(w.Admin.React(w.ctx(), w.ref("bob", "#room"), seq, "+1"))
	}
	for _, d := range []*device{bob, away.connect(), w.device("bob/new")} {
		d.shows("lunch?[+1 1 own][🍕 1]")
	}
	cem.shows("lunch?[+1 1][🍕 1 own]")
	w.same("the history", ann.history("#room"), "lunch?[+1 1][🍕 1]")
	w.same("over HTTP", w.stored("cem", "#room")[0].Reactions, "[{+1 1 false} {🍕 1 true}]")
	w.same("the feed", w.feed(), "message:lunch? react:cem:🍕=2 unreact:bob/phone:🍕=1 react:bob:+1=1")

	w.check(ann.Recall(w.ctx(), address("#room"), seq))
	bob.shows("(recalled)")
	w.same("the history after a recall", bob.history("#room"), "(recalled)")
	w.same("the feed after a recall", w.feed(), "message recall")
	w.same("usage", w.usage(), "100")
}

func reactionsAreNoMessages(w *world) {
	w.addMembers("room", "ann", "bob")
	ann := w.device("ann")
	seq := ann.say("#room", "helo")
	w.check(ann.edit("#room", seq, "hello"))
	var users []string
	for i := range 30 {
		users = append(users, fmt.Sprintf("u%02d", i))
	}
	w.addMembers("room", users...)
	seq = ann.say("#room", "welcome")
	for _, user := range users {
		w.check(w.Admin.React(w.ctx(), w.ref(user, "#room"), seq, "+1"))
	}
	w.check(ann.react("#room", seq, "z"))
	bob := w.device("bob")
	bob.shows("hello(edited) | welcome[+1 30][z 1]")
	list, err := bob.Conversations(w.ctx(), client.ListPage{})
	w.check(err)
	w.same("unread", list.Conversations[0].Unread, "2")
	w.same("the last message", show([]client.Message{*list.Conversations[0].LastMessage}), "welcome[+1 30][z 1]")
	w.same("revisions besides the messages", bob.heard(), "0")

	later, err := bob.Reactors(w.ctx(), address("#room"), seq, "+1", "u27")
	w.check(err)
	w.same("who reacted after u27", later, "[u28 u29]")
	var all []string
	for q := (admin.ReactionQuery{Limit: 7}); ; {
		page, err := w.Admin.Reactions(w.ctx(), w.ref("bob", "#room"), seq, q)
		w.check(err)
		for _, r := range page.Reactions {
			all = append(all, r.User)
		}
		if q.Cursor = page.Next; q.Cursor == "" {
			break
		}
	}
	w.same("all pages", all, fmt.Sprint(append(users, "ann")))
}

func reactionRefusals(w *world) {
	w.addMembers("room", "ann")
	ann, bob := w.device("ann"), w.device("bob")
	seq := ann.say("#room", "hello")
	w.refused("no member", bob.react("#room", seq, "+1"), wire.Gone)
	w.addMembers("room", "bob")
	w.refused("a message before the join", bob.react("#room", seq, "+1"), wire.Gone)
	_, err := bob.Reactors(w.ctx(), address("#room"), seq, "+1", "")
	w.refused("who reacted to it", err, wire.Gone)
	for _, key := range []string{"", "a\x00b", strings.Repeat("x", wire.MaxReactionKey+1)} {
		w.refused("a wrong key", ann.react("#room", seq, key), wire.BadRequest)
	}
	w.same("a wrong key over HTTP", statusOf(w.Admin.React(w.ctx(), w.ref("ann", "#room"), seq, "a\nb")), "bad_request")
	for i := range wire.MaxReactionKeys {
		w.check(ann.react("#room", seq, fmt.Sprintf("%0*d", wire.MaxReactionKey, i)))
	}
	w.refused("one key too many", ann.react("#room", seq, "+1"), wire.Refused)
	w.same("keys in the history", strings.Count(ann.history("#room"), "own"), "32")

	direct := bob.say("ann", "hi")
	w.check(w.Admin.Block(w.ctx(), w.id("bob"), "ann"))
	w.refused("while blocked", ann.react("bob", direct, "+1"), wire.Forbidden)
	w.refused("a withheld message", bob.react("ann", ann.say("bob", "withheld"), "+1"), wire.Gone)
}

func reactionsOfADeletedUser(w *world) {
	w.addMembers("room", "ann", "bob", "eve")
	ann, bob := w.device("ann"), w.device("bob")
	seq := ann.say("#room", "hello")
	w.check(ann.react("#room", seq, "+1"))
	for _, key := range []string{"+1", "-1"} {
		w.check(w.Admin.React(w.ctx(), w.ref("eve", "#room"), seq, key))
	}
	bob.shows("hello[+1 2][-1 1]")
	bob.leave()
	w.check(w.Admin.Unreact(w.ctx(), w.ref("eve", "#room"), seq, "-1"))
	_, err := w.Admin.ForgetUser(w.ctx(), w.id("eve"))
	w.check(err)
	bob.connect().shows("hello[+1 1]")
	if feed := w.feed(); strings.Contains(feed, ":eve:") {
		w.t.Errorf("the feed has %s", feed)
	}
}
