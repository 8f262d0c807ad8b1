package chattest

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

func (w *world) numbered(number uint64) context.Context { return admin.WithOrder(w.ctx(), "a", number) }

func orderedRoomDeletion(w *world) {
	w.ordersDeletion(func(ctx context.Context) error { return w.Admin.DeleteGroup(ctx, w.tenant, "room") })
}

func orderedUserDeletion(w *world) {
	w.ordersDeletion(func(ctx context.Context) error {
		_, err := w.Admin.ForgetUser(ctx, w.id("ann"))
		return err
	})
}

// ordersDeletion takes a deletion that ends ann's membership.
func (w *world) ordersDeletion(deletion func(context.Context) error) {
	join := func(ctx context.Context) { w.check(w.Admin.AddMember(ctx, "room", w.id("ann"))) }
	isMember := func() bool { return w.conversation("ann", "room").With != "" }
	join(admin.WithOrder(w.ctx(), "b", 1))
	w.check(deletion(w.numbered(2)))
	join(w.numbered(1))
	w.same("a member after a late join", isMember(), "false")
	join(admin.WithOrder(w.ctx(), "b", 1))
	w.same("after another caller's repeat", isMember(), "false")
	join(w.numbered(4))
	w.check(deletion(w.numbered(2)))
	w.same("an abandoned deletion", statusOf(deletion(w.numbered(3))), "conflict")
	w.same("after a repeated and an abandoned deletion", isMember(), "true")
	w.check(deletion(w.numbered(5)))
	w.same("after a new one", isMember(), "false")
}

func lateLeaveOfPrivateRoom(w *world) {
	w.check(w.setGroup(w.ctx(), "room", admin.GroupChange{Access: "members"}))
	w.addMembers("room", "ann")
	ann := w.rawClient("ann")
	change := func(t wire.Type, order uint64) wire.Code {
		return ann.ask(wire.Frame{Type: t, ID: order, Kind: wire.ToGroup, To: "room", Keep: 1, Order: order}).Code
	}
	w.same("the join", change(wire.TypeJoin, 2), "joined")
	change(wire.TypeLeave, 1)
	w.same("after the late leave", w.conversation("ann", "room").With, "room")
	w.same("a new leave", change(wire.TypeLeave, 3), "left")
	w.same("a join after that", change(wire.TypeJoin, 4), "forbidden")
}

func orderedDataOfEnd(w *world) {
	of, end := w.ref("bot", "bob"), admin.Piece{Offset: 2, End: true, Data: "1"}
	first, second := w.open("bot", "bob", "hi"), w.open("bot", "bob", "hi")
	w.check(w.Admin.Append(w.numbered(2), of, first, end))
	w.check(w.Admin.SetData(w.numbered(1), of, first, admin.DataRequest{Data: "0"}))
	w.check(w.Admin.SetData(w.numbered(4), of, second, admin.DataRequest{Data: "2"}))
	w.check(w.Admin.Append(w.numbered(3), of, second, end))
	w.same("the history", w.device("bob").history("bot"), "hi1 | hi2")
}
