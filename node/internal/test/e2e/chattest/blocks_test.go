package chattest

import (
	"fmt"
	"testing"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
)

func TestBlocksInQueries(t *testing.T) {
	inEachStore(t, 1, func(*node.Config) {}, stories{
		"the roster hides members and marks": rosterWithBlock,
		"a page of the roster stays full":    fullRosterWithBlock,
		"a withheld message stays unknown":   withheldInQueries,
	})
}

func rosterWithBlock(w *world) {
	w.addMembers("board", "ann", "bob", "cy")
	seq := w.device("cy/desk").say("#board", "one")
	w.check(w.Admin.MarkRead(w.ctx(), w.ref("ann", "#board"), seq))
	w.check(w.Admin.MarkRead(w.ctx(), w.ref("bob", "#board"), seq))
	w.check(w.Admin.Block(w.ctx(), w.id("ann"), "bob"))
	for user, want := range map[string]string{
		"ann": "[{ann %[1]d} {bob 0} {cy 0}]",
		"bob": "[{bob %[1]d} {cy 0}]",
		"cy":  "[{ann %[1]d} {bob %[1]d} {cy 0}]",
	} {
		members, err := w.device(user+"/phone").Roster(w.ctx(), "board", "")
		w.check(err)
		w.same("the roster for "+user, members, fmt.Sprintf(want, seq))
	}
}

func fullRosterWithBlock(w *world) {
	var adding errgroup.Group
	adding.SetLimit(32)
	ctx := w.ctx()
	for i := range 102 {
		adding.Go(func() error { return w.Admin.AddMember(ctx, "hall", w.id(fmt.Sprintf("u%03d", i))) })
	}
	w.check(adding.Wait())
	w.check(w.Admin.Block(ctx, w.id("u007"), "u000"))
	members, err := w.device("u000").Roster(ctx, "hall", "")
	w.check(err)
	w.same("the page", fmt.Sprint(len(members), members[len(members)-1]), "100 {u100 0}")
}

func withheldInQueries(w *world) {
	ann, bob := w.device("ann"), w.device("bob")
	ann.say("bob", "stop")
	w.check(w.Admin.Block(w.ctx(), w.id("ann"), "bob"))
	seq := bob.say("ann", "no")
	w.same("unread messages", w.unread("ann"), "0")
	_, err := ann.Reactors(w.ctx(), client.ToClient("bob"), seq, "x", "")
	w.refused("its reactions", err, wire.Gone)
}
