package access

import (
	"context"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// The back end reads, exports and pushes on behalf of users, without a session of theirs. For a self-made membership
// it may do what a session of that user could do at the same moment, and no more.

// MayActFor returns nil if a user's self-made membership in a group counts now. The error is Forbidden if it does not, and
// Unavailable if the join hook or the node of one of the user's devices does not answer.
//
// Without a join hook, only a token can grant a private group, and only a connected device shows one.
func (p *Policy) MayActFor(ctx context.Context, user wire.ClientID, group string) *wire.Error {
	switch mode := p.ModeOf(user.Tenant, group); {
	case mode == Members:
		return wire.Errorf(wire.Forbidden, "%s has joined group %q without the back end, and its access is \"members\"", user.ID, group)
	case p.hasJoinHook():
		return p.hookStillGrants(ctx, PendingJoin{Client: user, Group: group, Keep: true})
	case mode == Open:
		return nil
	}
	return p.tokenStillGrants(ctx, user, group)
}

// SendsByJoinHook reports whether a client's right to send to a group depends on the join hook, unless the back end adds
// it as a member. Below feature level 18 it reports false, because the store cannot keep that fact with a scheduled message.
func (p *Policy) SendsByJoinHook(c Client, group string) bool {
	listed, _, _ := c.Grants().Send(wire.ToGroup, group)
	return p.ScreensJoins(c) && p.mustShowRightToJoin(c, listed) && p.Table.FeatureLevel() >= raftfsm.ProgramFeatureLevel
}

// ScreenDue repeats that decision when a scheduled message is due, for a client that may be gone.
func (p *Policy) ScreenDue(ctx context.Context, from wire.ClientID, group string) *wire.Error {
	if !p.hasJoinHook() {
		return nil
	}
	m := MembershipOf(from, group)
	switch member, err := p.Guard.cfg.Members.IsMember(ctx, m.Group, m.User); {
	case err != nil:
		return unreadableMembers(group)
	case member:
		return nil
	}
	return p.hookStillGrants(ctx, PendingJoin{Client: from, Group: group})
}

func (p *Policy) hookStillGrants(ctx context.Context, j PendingJoin) *wire.Error {
	switch consent, why := p.hooks.Join(ctx, j); {
	case why != nil && why.Code == wire.Forbidden:
		return wire.Errorf(wire.Forbidden, "the join hook no longer lets %s into group %q", j.Client.ID, j.Group)
	case why != nil, consent == NoConsent && p.Private(j.Client.Tenant, j.Group):
		return wire.Errorf(wire.Unavailable, "the join hook did not answer whether %s is still in group %q: try again later", j.Client.ID, j.Group)
	}
	return nil
}

func (p *Policy) tokenStillGrants(ctx context.Context, user wire.ClientID, group string) *wire.Error {
	why := wire.Errorf(wire.Forbidden, "%s has joined group %q with a token, and no device with such a token is connected", user.ID, group)
	for _, device := range p.Table.Devices(user, nil) {
		var reply GrantReply
		err := p.Guard.cfg.Quorum.Ask(ctx, device.Node, wire.CallGrant, &GrantRequest{device.Client, device.Epoch, group}, &reply)
		switch {
		case err == nil && reply.Granted:
			return nil
		case err != nil && p.Table.FeatureLevel() >= raftfsm.ProgramFeatureLevel: // an older node would never answer
			why = wire.Errorf(wire.Unavailable, "the node of %s did not answer whether its token grants group %q: %.200v", device.Client.ID, group, err)
		}
	}
	return why
}

// GrantRequest asks the node of a session whether that session has a grant for a group.
type GrantRequest struct {
	Client wire.ClientID `cbor:"1,keyasint"`
	Epoch  wire.Epoch    `cbor:"2,keyasint"`
	Group  string        `cbor:"3,keyasint"`
}

// GrantReply answers a GrantRequest.
type GrantReply struct {
	Granted bool `cbor:"1,keyasint,omitempty"`
}

// HandleGrant answers wire.CallGrant. An MQTT device has no token, so it proves nothing about the user of its name.
func (p *Policy) HandleGrant(_ context.Context, _ wire.NodeID, q *GrantRequest) (*GrantReply, error) {
	c := p.host.Session(q.Client, q.Epoch)
	return &GrantReply{Granted: c != nil && !c.IsDevice() && p.CountsSelfMade(c, q.Group, false)}, nil
}
