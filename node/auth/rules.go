package auth

import "imroute/mesh/wire"

// Rules say what a client may do where its token leaves the decision to the node.
type Rules struct {
	Dev         bool // development mode: every client may do everything
	FriendsOnly bool // clients may watch only those on the operator's list
}

// Send returns an error if a client with these grants may not send to this kind of address. Without
// grants, clients may send to everything but all clients, all others, or a prefix. Callers of the
// admin API are not asked. The call comes before every message, so it is cheap.
func (r Rules) Send(g *Grants, kind wire.Kind, to string) *wire.Error {
	if g != nil {
		if may, decided, by := g.Send(kind, to); may {
			return nil
		} else if decided {
			return refuseSend(by, kind, to)
		}
	}
	switch kind {
	case wire.ToAll, wire.ToOthers, wire.ToPrefix:
		if !r.Dev {
			return &wire.Error{Code: wire.Forbidden, Text: "clients may not send to " + kind.String() + " unless their token allows it; back ends can, through the admin API"}
		}
	}
	return nil
}

func refuseSend(who string, kind wire.Kind, to string) *wire.Error {
	if kind == wire.ToAll || kind == wire.ToOthers {
		return wire.Errorf(wire.Forbidden, "%s does not let this client send to %s", who, kind)
	}
	return wire.Errorf(wire.Forbidden, "%s does not let this client send to %s %q", who, kind, to)
}

// Serve returns an error if a client may not be an instance of a service. An instance reads all
// requests to the service. Without grants, the client id has to be the service's name, possibly
// with a device, and a node also asks for Grants.ServerClaim. See also Options.NoOwnService.
func (r Rules) Serve(g *Grants, client wire.ClientID, service string) *wire.Error {
	may, decided, by := g.Join(wire.TopicService, service)
	switch {
	case decided && !may:
		return wire.Errorf(wire.Forbidden, "%s does not let this client serve %s", by, service)
	case decided, r.Dev:
		return nil
	case !g.servesOwnName():
		return wire.Errorf(wire.Forbidden, "an identity provider's token names a person, who may serve %s only if the token or the login webhook grants service:%[1]s", service)
	case client.User() == service:
		return nil
	}
	return wire.Errorf(wire.Forbidden, "to serve %s, a client needs service:%[1]s in the join list of its token", service)
}

// Watch returns an error if a client may not watch another one, which it named or which came from a
// list. A list that forbids joining a group also forbids watching it, unless the watch list has the
// whole name.
func (r Rules) Watch(g *Grants, kind wire.Kind, id, list string) *wire.Error {
	may, decided, by := g.Watch(kind, id)
	if kind == wire.ToGroup && (may || !decided) && !g.watchesByName(id) {
		may, decided, by = g.Join(wire.TopicGroup, id)
	}
	if decided && !may {
		return wire.Errorf(wire.Forbidden, "%s does not let this client watch %q", by, id)
	}
	if kind == wire.ToGroup || list != "" || !r.FriendsOnly || r.Dev {
		return nil
	}
	return &wire.Error{Code: wire.Forbidden, Text: "clients may watch their friends only: watch the list \"" + wire.FriendsList + "\""}
}
