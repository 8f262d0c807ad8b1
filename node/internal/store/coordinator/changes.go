package coordinator

import (
	"context"
	"math"

	"imroute/node/admin"
	"imroute/node/internal/store"
)

// feedSteps bounds the replies that one page may take while other tenants' changes fill them.
const feedSteps = 16

// Changes returns a page of the feed. It reflects every op that was answered before the call.
func (k *Coordinator) Changes(ctx context.Context, q admin.ChangeQuery) (page admin.ChangePage, err error) {
	if q.Now {
		r, err := k.read(ctx, store.FeedQuery{Since: math.MaxInt64})
		return admin.ChangePage{Next: uint64(r.At)}, err
	}
	ask := store.FeedQuery{Since: store.At(q.Since), Limit: q.Limit, AllTenants: q.Tenant == nil}
	if q.Tenant != nil {
		ask.Tenant = *q.Tenant
	}
	for range feedSteps {
		r, _, err := k.readSince(ctx, ask, ask.Since)
		switch {
		case err != nil:
			return page, err
		case r.Void:
			return page, admin.Errorf(admin.StatusPositionVoid, "position %d is void: the store was wiped, restored or recovered, or never had it", q.Since).
				WithHint("what you have may differ from the store: start again with since=0, or with since=now")
		case r.Expired != 0:
			return page, admin.Errorf(admin.StatusPositionExpired, "retention has passed position %d: all changes up to %d are deleted", q.Since, r.Expired).
				WithHint("since=0 continues with the oldest change that is left")
		}
		page = admin.ChangePage{Changes: describeAll(r.Changes), Next: uint64(r.At), More: r.More}
		if len(page.Changes) > 0 || !r.More {
			break
		}
		ask.Since = r.At
	}
	return page, nil
}

func describeAll(changes []store.Change) (out []admin.Change) {
	for i := range changes {
		if c := &changes[i]; store.TraitsOf(c.Kind).InFeed != "" {
			out = append(out, store.FeedEntryOf(c))
		}
	}
	return out
}
