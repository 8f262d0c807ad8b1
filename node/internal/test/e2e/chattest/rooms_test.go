package chattest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/store"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

func TestRooms(t *testing.T) {
	inEachStore(t, 3, func(*node.Config) {}, stories{
		"a large room":                  largeRoom,
		"a handover":                    handover,
		"present members get history":   presentMembersGetHistory,
		"former memberships overlap":    formerMembershipsOverlap,
		"data reaches every device":     dataReachesEveryDevice,
		"data has limits":               dataHasLimits,
		"members list the members":      membersListTheMembers,
		"rooms with nobody online":      roomsWithNobodyOnline,
		"a deleted room leaves nothing": deletedRoomLeavesNothing,
	})
}

// TestRoomsWithoutAStore: nothing was stored yet, so the cluster has no store to ask.
func TestRoomsWithoutAStore(t *testing.T) {
	w := &world{Cluster: testcluster.Start(t, 1), t: t}
	settings, err := w.Admin.Group(w.ctx(), "", "board")
	w.check(err)
	w.same("the history", settings.History, "joined")
	w.same("all groups", w.allGroups(), "[]")
	w.check(w.Admin.DeleteGroup(w.ctx(), "", "board"))
}

func (w *world) setRoom(group string, change admin.GroupChange) admin.GroupSettings {
	w.t.Helper()
	change.Tenant = w.tenant
	settings, err := w.Admin.SetGroup(w.ctx(), group, change)
	w.check(err)
	return settings
}

// allGroups lists the tenant's groups as "name:lasting:online", in pages of two.
func (w *world) allGroups() (out []string) {
	w.t.Helper()
	for q := (admin.GroupQuery{Tenant: w.tenant, All: true, Limit: 2}); ; {
		page, err := w.Admin.Groups(w.ctx(), q)
		w.check(err)
		for _, g := range page.Groups {
			out = append(out, fmt.Sprintf("%s:%d:%d", g.Group, g.Lasting, g.Members))
		}
		if q.Cursor = page.Next; q.Cursor == "" {
			return out
		}
	}
}

func (d *device) summary(with string) client.Summary {
	d.w.t.Helper()
	list, err := d.Conversations(d.w.ctx(), client.ListPage{Only: address(with)})
	d.w.check(err)
	if len(list.Conversations) != 1 {
		d.w.t.Fatalf("%s lists %+v", d.name, list)
	}
	return list.Conversations[0]
}

// open gives the device a conversation's history, as an application does that shows it.
func (d *device) open(with string) {
	d.w.t.Helper()
	page, err := d.History(d.w.ctx(), address(with), client.Page{})
	d.w.check(err)
	for _, m := range page {
		d.got(m)
	}
}

// news is what a device has heard of its rooms, one line each.
type news struct {
	*client.Client
	w     *world
	lines chan string
}

// listen connects a device that has every change up to since.
func (w *world) listen(name string, since uint64) *news {
	w.t.Helper()
	n := &news{w: w, lines: make(chan string, 100)}
	follow := &client.Sync{
		Since:  since,
		OnRoom: func(r client.Room) { n.lines <- fmt.Sprintf("%s %s %t", r.Group, r.Data, r.AllHistory) },
		OnChange: func(c client.Change) {
			if c.Left != nil {
				n.lines <- "left " + c.Left.With.Name()
			}
			if c.Recalled != nil && c.Recalled.All {
				n.lines <- "emptied " + c.Recalled.With.Name()
			}
		},
	}
	w.next++
	c, err := client.Dial(w.ctx(), client.Config{
		Addrs: []string{w.Nodes[w.next%len(w.Nodes)].Addrs().ClientTCP}, Tenant: w.tenant, Client: name,
		Timeout: wire.MaxTimeout, Sync: follow, OnMessage: func(m client.Message) { n.lines <- "message " + string(m.Payload) },
	})
	w.check(err)
	w.t.Cleanup(func() { _ = c.Close(context.Background()) })
	_, err = c.Conversations(w.ctx(), client.ListPage{}) // it follows the sync
	w.check(err)
	n.Client = c
	return n
}

// next expects the lines that follow.
func (n *news) next(want ...string) {
	n.w.t.Helper()
	for _, line := range want {
		select {
		case got := <-n.lines:
			n.w.same("the news", got, line)
		case <-n.w.ctx().Done():
			n.w.t.Fatalf("no news, want %q", line)
		}
	}
}

func (w *world) position() uint64 {
	w.t.Helper()
	page, err := w.Admin.Changes(w.ctx(), admin.ChangeQuery{Now: true})
	w.check(err)
	return page.Next
}

func handover(w *world) {
	w.same("the default", w.setRoom("ticket", admin.GroupChange{Access: admin.AccessMembers, Data: "1"}).History, "joined")
	w.same("the setting", w.setRoom("ticket", admin.GroupChange{History: admin.HistoryAll}).History, "all")
	w.addMembers("ticket", "mara")
	mara, ivo, away := w.device("mara"), w.device("ivo/desk"), w.device("ivo/phone")
	first, second, third := mara.say("#ticket", "one"), mara.say("#ticket", "two"), mara.say("#ticket", "three")
	w.addMembers("ticket", "ivo")
	w.same("the newcomer's history", ivo.history("#ticket"), "one | two | three")
	row := ivo.summary("#ticket")
	w.same("the newcomer's list", fmt.Sprintf("%d %s %t", row.Unread, row.LastMessage.Payload, row.Room.AllHistory), "0 three true")
	ivo.open("#ticket")
	away.open("#ticket")
	away.leave()

	w.check(mara.Edit(w.ctx(), address("#ticket"), first, []byte("uno")))
	w.check(mara.Recall(w.ctx(), address("#ticket"), second))
	w.check(ivo.React(w.ctx(), address("#ticket"), third, "+1"))
	const revised = "uno(edited) | (recalled) | three[+1 1 own]"
	ivo.shows(revised)
	away.connect().shows(revised)

	ref := client.Ref{Kind: wire.ToGroup, To: "ticket", Seq: first}
	sent, err := ivo.SendTo(w.ctx(), address("boss"), []byte("see"), client.Keep(), client.PassOn(ref))
	w.check(err)
	forwarded, err := w.device("boss").History(w.ctx(), address("ivo"), client.Page{PassedOn: sent.Seq})
	w.check(err)
	w.same("the forwarded message", show(forwarded), "uno(edited)")

	w.setRoom("ticket", admin.GroupChange{History: admin.HistoryJoined})
	w.addMembers("ticket", "late")
	mara.say("#ticket", "four")
	w.same("messages for a later member", len(w.stored("late", "#ticket")), "1")
	w.same("messages for the earlier one", len(w.stored("ivo", "#ticket")), "4")
	w.same("unread", ivo.summary("#ticket").Unread, "1")
}

func presentMembersGetHistory(w *world) {
	w.addMembers("ticket", "mara")
	mara := w.device("mara")
	first := mara.say("#ticket", "one")
	w.addMembers("ticket", "ivo")
	mara.say("#ticket", "two")
	ivo := w.device("ivo")
	w.same("the history by default", ivo.history("#ticket"), "two")
	w.refused("a reaction to a hidden message", ivo.React(w.ctx(), address("#ticket"), first, "+1"), wire.Gone)

	w.setRoom("ticket", admin.GroupChange{History: admin.HistoryAll})
	ivo.open("#ticket")
	w.check(mara.Edit(w.ctx(), address("#ticket"), first, []byte("uno")))
	ivo.shows("uno(edited) | two")
	w.same("unread", ivo.summary("#ticket").Unread, "1")
}

func formerMembershipsOverlap(w *world) {
	w.addMembers("ticket", "mara")
	mara := w.device("mara")
	mara.say("#ticket", "before")
	for round := range 3 {
		w.addMembers("ticket", "ivo")
		seq := mara.say("#ticket", fmt.Sprint(round))
		w.check(w.Admin.MarkRead(w.ctx(), w.ref("ivo", "#ticket"), seq))
		w.check(w.Admin.RemoveMember(w.ctx(), "ticket", w.id("ivo")))
		w.setRoom("ticket", admin.GroupChange{History: admin.HistoryAll})
	}
	mara.say("#ticket", "after")
	page, err := w.Admin.Messages(w.ctx(), w.ref("ivo", "#ticket"), admin.MessageQuery{Former: true, Limit: 100})
	w.check(err)
	w.same("former messages", len(page.Messages), "4")

	_, err = w.Admin.ForgetUser(w.ctx(), w.id("ivo"))
	w.check(err)
	if feed := w.feed(); strings.Contains(feed, admin.ChangeRead) {
		w.t.Errorf("the feed has marks of a deleted user: %s", feed)
	}
}

func dataReachesEveryDevice(w *world) {
	w.addMembers("board", "ann", "bob")
	start := w.position()
	ann, stranger, old := w.listen("ann", 0), w.listen("eve", 0), (&device{w: w, name: "bob/old", old: true}).connect()
	w.same("the answer", w.setRoom("board", admin.GroupChange{Data: `{ "title": "Secret" }`}).Data, `{"title":"Secret"}`)
	ann.next(`board {"title":"Secret"} false`)
	w.setRoom("board", admin.GroupChange{Data: `{"title":"Größe"}`})
	w.setRoom("board", admin.GroupChange{Data: `{"title":"Größe"}`}) // a repeat is no change
	ann.next(`board {"title":"Größe"} false`)
	w.listen("bob/away", start).next(`board {"title":"Größe"} false`)
	w.same("the feed", w.feed(), "room")
	page, err := w.Admin.Changes(w.ctx(), admin.ChangeQuery{Tenant: &w.tenant, Since: start})
	w.check(err)
	w.same("the change", fmt.Sprint(page.Changes[0].Data, " ", page.Changes[0].History), `{"title":"Größe"} joined`)

	row := old.summary("#board")
	w.same("the list", fmt.Sprint(row.Room.Data, " ", row.Unread, row.Room.At == page.Changes[0].At), `{"title":"Größe"} 0 true`)
	for _, since := range []uint64{0, start} {
		list, err := w.Admin.Conversations(w.ctx(), w.id("bob"), since)
		w.check(err)
		if len(list.Conversations) != 1 || list.Conversations[0].Data != `{"title":"Größe"}` {
			w.t.Errorf("the list since %d: %+v", since, list)
		}
	}

	before := w.position()
	w.same("the removed data", w.setRoom("board", admin.GroupChange{Data: admin.Null}).Data, "")
	ann.next("board  false")
	w.listen("bob/away", before).next("board  false")
	old.say("eve", "nothing else")
	stranger.next("message nothing else")
}

func dataHasLimits(w *world) {
	set := func(change admin.GroupChange) admin.Status {
		change.Tenant = w.tenant
		_, err := w.Admin.SetGroup(w.ctx(), "board", change)
		return statusOf(err)
	}
	text := func(bytes int) admin.JSON { return admin.JSON(`"` + strings.Repeat("<", bytes-2) + `"`) }
	w.same("too much data", set(admin.GroupChange{Data: text(wire.MaxRoomData + 1)}), string(admin.StatusTooLarge))
	w.same("an unknown history", set(admin.GroupChange{History: "some"}), string(admin.StatusBadRequest))
	w.setRoom("board", admin.GroupChange{Data: text(wire.MaxRoomData)})
	w.same("the usage", w.usage(), fmt.Sprint(wire.MaxRoomData+100))
	w.addMembers("board", "ann")
	for range 3 { // at each node, and in both forms of the protocol
		w.same("bytes in the list", len(w.device("ann").summary("#board").Room.Data), fmt.Sprint(wire.MaxRoomData))
	}
	other, err := w.Admin.Group(w.ctx(), "other", "board")
	w.check(err)
	w.same("the data of another tenant's room", other.Data, "")

	w.check(w.Admin.SetStoreQuota(w.ctx(), w.tenant, 1000))
	w.setRoom("board", admin.GroupChange{Data: text(500)})
	_, err = w.Admin.SetGroup(w.ctx(), "board", admin.GroupChange{Tenant: w.tenant, Data: text(1000)})
	if e, is := errors.AsType[*admin.Error](err); !is || e.Code != wire.Full {
		w.t.Errorf("data beyond the quota: %v", err)
	}
}

func membersListTheMembers(w *world) {
	w.addMembers("board", "cy", "ann", "bob")
	ann := w.device("ann")
	seq := ann.say("#board", "one")
	w.check(w.Admin.MarkRead(w.ctx(), w.ref("bob", "#board"), seq))
	members, err := ann.Roster(w.ctx(), "board", "")
	w.check(err)
	w.same("the members", members, fmt.Sprintf("[{ann 0} {bob %d} {cy 0}]", seq))
	members, err = ann.Roster(w.ctx(), "board", "bob")
	w.check(err)
	w.same("the members after bob", members, "[{cy 0}]")
	page, err := w.Admin.GroupMembers(w.ctx(), "board", admin.GroupQuery{Tenant: w.tenant, Lasting: true, Cursor: "ann", Limit: 1})
	w.check(err)
	w.same("a page for the back end", fmt.Sprint(page.Members, page.Count, " ", page.Next), fmt.Sprintf("[{bob  %d false}] 3 bob", seq))

	visitor := w.device("eve")
	w.check(visitor.Join(w.ctx(), "board"))
	_, err = visitor.Roster(w.ctx(), "board", "")
	w.refused("a visitor's question", err, wire.Forbidden)
	w.check(w.Admin.RemoveMember(w.ctx(), "board", w.id("ann")))
	_, err = ann.Roster(w.ctx(), "board", "")
	w.refused("a former member's question", err, wire.Forbidden)
}

// largeRoom has more members than one page of the store, or one request of a fence.
func largeRoom(w *world) {
	w.device("host").say("#hall", "welcome")
	const members = store.MaxPage + 1
	var adding errgroup.Group
	adding.SetLimit(32)
	ctx := w.ctx()
	for i := range members {
		adding.Go(func() error { return w.Admin.AddMember(ctx, "hall", w.id(fmt.Sprintf("u%04d", i))) })
	}
	w.check(adding.Wait())
	w.setRoom("hall", admin.GroupChange{History: admin.HistoryAll})
	w.same("messages for the last member", len(w.stored(fmt.Sprintf("u%04d", members-1), "#hall")), "1")
	w.same("all groups", w.allGroups(), fmt.Sprintf("[hall:%d:0]", members))
	w.check(w.Admin.DeleteGroup(w.ctx(), w.tenant, "hall"))
	w.same("all groups after the deletion", w.allGroups(), "[]")
}

func roomsWithNobodyOnline(w *world) {
	w.check(w.Admin.AddMember(w.ctx(), "foreign", wire.ClientID{Tenant: w.tenant + "x", ID: "ann"}))
	w.addMembers("a-members", "ann", "bob")
	w.setRoom("b-data", admin.GroupChange{Data: "1"})
	w.addMembers("d-both", "cy")
	w.setRoom("d-both", admin.GroupChange{Data: "1"})
	cy := w.device("cy")
	w.check(cy.Join(w.ctx(), "c-online"))
	w.check(cy.Join(w.ctx(), "d-both"))
	cy.say("#e-messages", "anybody?")
	cy.say("ann", "no room")
	w.addMembers("f-left", "ann")
	w.check(w.Admin.RemoveMember(w.ctx(), "f-left", w.id("ann")))
	w.same("all groups", w.allGroups(), "[a-members:2:0 b-data:0:0 c-online:0:1 d-both:1:1 e-messages:0:0]")
}

func deletedRoomLeavesNothing(w *world) {
	w.setRoom("ticket", admin.GroupChange{Access: admin.AccessMembers, History: admin.HistoryAll, Data: `"title"`})
	w.addMembers("ticket", "mara", "ivo")
	w.check(w.Admin.SetMuted(w.ctx(), w.tenant, "ticket", "ivo", true))
	mara := w.device("mara")
	seq := mara.say("#ticket", "secret")
	w.check(mara.Edit(w.ctx(), address("#ticket"), seq, []byte("more secret")))
	w.check(mara.React(w.ctx(), address("#ticket"), seq, "+1"))
	before := w.position()
	ivo := w.listen("ivo/desk", before)

	w.check(w.Admin.DeleteGroup(w.ctx(), w.tenant, "ticket"))
	_, err := mara.SendTo(w.ctx(), address("#ticket"), []byte("late"), client.Keep())
	w.refused("a former member's message", err, wire.Forbidden)
	ivo.next("left ticket", "emptied ticket")
	w.listen("ivo/phone", before).next("left ticket", "emptied ticket")
	w.same("the feed", w.feed(), "leave leave delete room_deleted")
	w.same("the usage", w.usage(), "0")
	former, err := w.Admin.Messages(w.ctx(), w.ref("ivo", "#ticket"), admin.MessageQuery{Former: true, Limit: 10})
	w.check(err)
	w.same("former messages", len(former.Messages), "0")
	settings, err := w.Admin.Group(w.ctx(), w.tenant, "ticket")
	w.check(err)
	w.same("the settings", fmt.Sprintf("%s %s %q %v", settings.Access, settings.History, settings.Data, settings.Muted), `members joined "" []`)
	w.same("all groups", w.allGroups(), "[]")
	w.check(w.Admin.DeleteGroup(w.ctx(), w.tenant, "ticket"))

	w.setRoom("ticket", admin.GroupChange{History: admin.HistoryAll})
	w.addMembers("ticket", "mara")
	mara.say("#ticket", "anew")
	w.same("the new room", mara.history("#ticket"), "anew")

	w.check(ivo.Join(w.ctx(), "lobby"))
	w.check(w.Admin.DeleteGroup(w.ctx(), w.tenant, "lobby"))
	online, err := w.Admin.GroupMembers(w.ctx(), "lobby", admin.GroupQuery{Tenant: w.tenant})
	w.check(err)
	w.same("visitors of a deleted room", online.Count, "0")
}

func TestRoomDeletionWithAStoppedNode(t *testing.T) {
	w := &world{Cluster: testcluster.Start(t, 3), t: t}
	w.addMembers("ticket", "mara")
	mara := w.device("mara")
	mara.say("#ticket", "secret")
	w.AwaitRedundancy(t)
	testcluster.Stop(t, w.Nodes[2])
	for range 2 {
		wait.For(t, "the deletion", func() error { return w.Admin.DeleteGroup(w.ctx(), w.tenant, "ticket") })
	}
	w.same("all groups", w.allGroups(), "[]")
	w.same("deletions of messages in the feed", strings.Count(w.feed(), "delete "), "1")
	w.addMembers("ticket", "mara")
	w.same("the next number", mara.say("#ticket", "anew"), "2")
	w.same("the new room", mara.history("#ticket"), "anew")
}
