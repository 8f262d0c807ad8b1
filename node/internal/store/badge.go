package store

import (
	"slices"

	"imroute/mesh/wire"
)

// BadgeHeads bounds the conversations that count for a badge while their list has no index. One user with a
// million of them would delay all pushes.
const BadgeHeads = 5000

// BadgeQuery asks for the heads that Badge needs.
func BadgeQuery(tenant, user string) SyncQuery {
	return SyncQuery{Tenant: tenant, User: user, Most: BadgeHeads, Muted: true, Summed: true}
}

// Badge returns a user's total of unread messages. Muted conversations do not count, because no push
// would keep the number on a phone current.
func Badge(heads []Head) (unread int) {
	for i := range heads {
		if !heads[i].Muted {
			unread += heads[i].Unread
		}
	}
	return unread
}

// ClearLapsed sets Unread to 0 where a membership counts for none of the user's sessions, because it is self-made and its
// group is for members only. The badge would otherwise tell the user of each message there. selfMade is Reply.SelfMade.
func ClearLapsed(heads []Head, tenant string, selfMade []string, forMembersOnly func(tenant, group string) bool) {
	for i := range heads {
		if h := &heads[i]; h.Unread > 0 && h.To.Kind == wire.ToGroup && slices.Contains(selfMade, h.To.Name) && forMembersOnly(tenant, h.To.Name) {
			h.Unread = 0
		}
	}
}
