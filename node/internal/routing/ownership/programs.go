package ownership

import (
	"context"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// People often choose their own names, so one may choose that of an id which a program holds. The names of kinds are
// reserved, but the table does not say who holds any other id. So the owner decides:
//
//   - A person's login never replaces a program's holder. The owner refuses it where it would fence that holder.
//   - A message to a user reaches all its devices. So while a program holds a user's own id as a private one, no person
//     is a device of that user. Each of the two logins asks the owners of the others.

var errProgramsID = wire.Errorf(wire.Forbidden, `a program holds this id: a person needs another name, `+
	`and a server's token the claim "imroute_sub":"id" or "slots":true`)

// roleWait limits the question for the role of a holder.
const roleWait = time.Second

// isProgramsAndOpen reports whether h is a program's holder that has not been closed. h may be nil.
func isProgramsAndOpen(h Holder) bool {
	return h != nil && h.Role().IsProgram() && h.CloseCode() == wire.None
}

// programHolds reports whether a program holds an id at this node, or is about to.
func (l *Incarnation) programHolds(id wire.ClientID) bool {
	before, _ := l.neighbours(id, nil)
	return slices.ContainsFunc(before, isProgramsAndOpen)
}

// RoleAt asks the owner of a route about its holder. A holder that has gone, or is at a node of release 0.10.0, is
// wire.OfAnybody.
func (o *Owner) RoleAt(ctx context.Context, route raftfsm.Route) (wire.Role, error) {
	ctx, cancel := context.WithTimeout(ctx, roleWait)
	defer cancel()
	var reply wire.ProbeReply
	q := wire.ProbeRequest{Client: route.Client, Incarnation: route.Incarnation, Epoch: route.Epoch}
	err := o.cfg.Quorum.Ask(ctx, route.Node, wire.CallProbe, q, &reply)
	return reply.Role, err
}

// checkDeviceOfPerson precedes the registration of h. If the owner of the user's own id does not answer, that id is
// about to end, and h may log in.
func (o *Owner) checkDeviceOfPerson(ctx context.Context, h Holder) error {
	id := h.Client()
	if !strings.Contains(id.ID, "/") || h.Role() != wire.OfPerson {
		return nil
	}
	route, held := o.cfg.Table.Lookup(wire.ClientID{Tenant: id.Tenant, ID: id.User()})
	if !held {
		return nil
	}
	if role, _ := o.RoleAt(ctx, route); role == wire.OfPrivateProgram {
		return errProgramsID
	}
	return nil
}

// kickPersons ends the sessions of people who are devices of the id that h is about to hold.
func (o *Owner) kickPersons(ctx context.Context, h Holder) {
	id := h.Client()
	if h.Role() != wire.OfPrivateProgram || strings.Contains(id.ID, "/") {
		return
	}
	for _, device := range o.cfg.Table.Devices(id, nil) {
		if device.Client == id {
			continue
		}
		if role, _ := o.RoleAt(ctx, device.Route); role == wire.OfPerson {
			_ = o.Kick(ctx, device.Route, "a program has taken this user's name") // it fails only with the login itself
		}
	}
}
