package store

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
