package api

import (
	"context"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
)

// checkGrant refuses a call on behalf of a user whose self-made membership in a group has lapsed. It must precede the
// read or the change, because a leave deletes the mark of such a membership.
func (s *Service) checkGrant(ctx context.Context, of admin.ConversationRef) error {
	if of.Kind != wire.ToGroup {
		return nil
	}
	selfMade, err := store.AreSelfMade(s.asking(ctx), []mqttstate.Membership{{Tenant: of.Tenant, Group: of.With, User: of.User}})
	if err != nil || !selfMade[0] {
		return err
	}
	return s.refuseLapsed(ctx, of)
}

// checkFormerGrant is checkGrant for memberships that have ended. It must follow the read of their spans.
func (s *Service) checkFormerGrant(ctx context.Context, of admin.ConversationRef) error {
	selfMade, err := store.FormerSelfMadeGroups(s.asking(ctx), wire.ClientID{Tenant: of.Tenant, ID: of.User})
	if err != nil || !slices.Contains(selfMade, of.With) {
		return err
	}
	return s.refuseLapsed(ctx, of)
}

func (s *Service) refuseLapsed(ctx context.Context, of admin.ConversationRef) error {
	lapsed, err := s.Coordinator.Lapsed(ctx, wire.ClientID{Tenant: of.Tenant, ID: of.User}, []string{of.With})
	if why := lapsed[of.With]; why != nil {
		return admin.Errorf(admin.StatusForbidden, "%s", why.Text).
			WithHint("if the user should have access, add the member from your back end: `imctl group add %s %s`",
				admin.ShellWord(of.With), admin.ShellWord(of.User))
	}
	return err
}

// checkForwarding is checkGrant for the groups from which a message forwards others.
func (s *Service) checkForwarding(ctx context.Context, from wire.ClientID, refs []wire.Ref) error {
	checked := map[admin.ConversationRef]bool{}
	for _, ref := range refs {
		of := admin.ConversationRef{Tenant: from.Tenant, User: from.User(), Kind: ref.Kind, With: ref.To}
		if checked[of] {
			continue
		}
		checked[of] = true
		if err := s.checkGrant(ctx, of); err != nil {
			return err
		}
	}
	return nil
}

// dropLapsed removes the heads of lapsed memberships from the reply to a SyncQuery with SelfMade.
func (s *Service) dropLapsed(ctx context.Context, user wire.ClientID, r *store.Reply) error {
	var listed []string
	for _, h := range r.Heads {
		if h.To.Kind == wire.ToGroup && slices.Contains(r.SelfMade, h.To.Name) {
			listed = append(listed, h.To.Name)
		}
	}
	lapsed, err := s.Coordinator.Lapsed(ctx, user, listed)
	r.Heads = slices.DeleteFunc(r.Heads, func(h store.Head) bool { return lapsed.Has(h.To) })
	return err
}
