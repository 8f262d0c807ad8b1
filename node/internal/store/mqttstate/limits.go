package mqttstate

import (
	"cmp"
	"fmt"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/quota"
)

// Limits of all devices of a user together. They hold in batches with Decisions.
const (
	MaxUserSessions      = 10_000
	MaxUserSubscriptions = 1_000_000
)

// Limits of the scheduled messages that wait at one time.
const (
	MaxUserSchedules      = 10_000  // from one user who is no server
	MaxRecipientSchedules = 100_000 // from all servers to one user or group
)

// Limit says which one an op has reached. It is the At of an answer with wire.Full, also for
// conversations. Numbers are append-only.
type Limit uint64

const (
	StoreLimit Limit = iota + 1
	QuotaLimit
	ShapesLimit
	SubscriptionsLimit
	UserSessionsLimit
	UserSubscriptionsLimit
	UserSchedulesLimit
	RecipientSchedulesLimit
)

// sizeShift is where the bytes of a quota begin in a Limit.
const sizeShift = 8

// QuotaOf returns QuotaLimit with the size of the quota.
func QuotaOf(bytes int64) Limit { return QuotaLimit | Limit(bytes)<<sizeShift }

// String explains the refusal to whoever gets it.
func (l Limit) String() string {
	if bytes := int64(l >> sizeShift); bytes > 0 {
		return fmt.Sprintf("the tenant has reached its quota of %d bytes", bytes)
	}
	switch l {
	case StoreLimit:
		return "the store has no free space: a node has reached its --store-max, or its disk is full"
	case QuotaLimit:
		return "the tenant has reached its quota"
	case ShapesLimit:
		return fmt.Sprintf("the tenant's persistent sessions have %d shapes of filters, and this user has its part of them", MaxShapes)
	case SubscriptionsLimit:
		return fmt.Sprintf("a session may have %d subscriptions at most", MaxSubscriptions)
	case UserSessionsLimit:
		return fmt.Sprintf("a user may have %d stored sessions at most", MaxUserSessions)
	case UserSubscriptionsLimit:
		return fmt.Sprintf("the sessions of a user may have %d subscriptions at most", MaxUserSubscriptions)
	case UserSchedulesLimit:
		return fmt.Sprintf("a user may have %d scheduled messages at most", MaxUserSchedules)
	case RecipientSchedulesLimit:
		return fmt.Sprintf("servers may schedule %d messages at most for one recipient", MaxRecipientSchedules)
	}
	return "the store has no free space, or the tenant has reached its quota"
}

// explained names the limit in the answer to the op in hand, if that is wire.Full.
func (b *batch) explained(a Answer) Answer {
	if a.Code == wire.Full {
		a.At = uint64(cmp.Or(b.reached, b.spaceLimit()))
	}
	b.reached = 0
	return a
}

// spaceLimit returns the limit that the op in hand has reached if its bytes do not fit.
func (b *batch) spaceLimit() Limit {
	if b.op.StoreFull {
		return StoreLimit
	}
	return QuotaLimit
}

// holdings is what the devices of a user have together.
type holdings struct{ sessions, subscriptions int }

// countUser counts for the user of a client. An id without a device has one session, and needs no count.
func (l *State) countUser(client wire.ClientID, sessions, subscriptions int) {
	user := userOf(client)
	if user == client {
		return
	}
	h := l.users[user]
	l.users[user] = holdings{h.sessions + sessions, h.subscriptions + subscriptions}
	if l.users[user] == (holdings{}) {
		delete(l.users, user)
	}
}

func userOf(client wire.ClientID) wire.ClientID {
	return wire.ClientID{Tenant: client.Tenant, ID: client.User()}
}

// mayAddSession reports whether the user of a client may have one more.
func (b *batch) mayAddSession(client wire.ClientID) bool {
	if b.revised() && b.users[userOf(client)].sessions >= MaxUserSessions {
		b.reached = UserSessionsLimit
	}
	return b.reached == 0
}

// mayAddSubscription reports whether a session may have a filter. isNew: it does not replace one.
func (b *batch) mayAddSubscription(s *session, name string, isNew bool) bool {
	switch {
	case !b.mayAddShape(s, filter.ShapeOf(name)):
		b.reached = ShapesLimit
	case !isNew:
	case len(s.subscriptions) >= MaxSubscriptions:
		b.reached = SubscriptionsLimit
	case b.revised() && b.users[userOf(s.client())].subscriptions >= MaxUserSubscriptions:
		b.reached = UserSubscriptionsLimit
	}
	return b.reached == 0
}

func (b *batch) mayAddShape(s *session, shape filter.Shape) bool {
	x := b.tenants[s.Tenant]
	if x == nil || shape == "" || x.shapes[shape] > 0 || len(x.shapes) < MaxShapes {
		return true
	}
	return b.revised() && quota.Limit(MaxShapes).Fits(len(x.shapes), x.shapesOf[s.client().User()], 1)
}

// userShape is a shape that a user subscribes with.
type userShape struct {
	user  string
	shape filter.Shape
}

// countShape records that a subscription has come (1) or gone (-1).
func (x *index) countShape(sub *subscription, change int) {
	k := userShape{sub.session.client().User(), filter.ShapeOf(sub.indexed())}
	if k.shape == "" {
		return
	}
	before := x.userShapes[k]
	addTo(x.userShapes, k, change)
	if before == 0 || before+change == 0 {
		addTo(x.shapesOf, k.user, change)
	}
}

func addTo[K comparable](counts map[K]int, k K, change int) {
	if counts[k] += change; counts[k] == 0 {
		delete(counts, k)
	}
}

// Hints warns of the limits that are nearly reached, each with its fullest holder.
func (l *State) Hints() (hints []string, err error) {
	err = l.read(func() error {
		var shapes, sessions, subscriptions fullest
		for tenant, x := range l.tenants {
			shapes.see(tenant, len(x.shapes))
		}
		for user, h := range l.users {
			if quota.Limit(MaxUserSessions).Near(h.sessions) || quota.Limit(MaxUserSubscriptions).Near(h.subscriptions) {
				sessions.see(user.String(), h.sessions)
				subscriptions.see(user.String(), h.subscriptions)
			}
		}
		hints = shapes.warn(hints, MaxShapes, "shapes of filters in the persistent sessions of tenant")
		hints = sessions.warn(hints, MaxUserSessions, "stored sessions of user")
		hints = subscriptions.warn(hints, MaxUserSubscriptions, "stored subscriptions of user")
		return nil
	})
	return hints, err
}

type fullest struct {
	holder string
	used   int
}

func (f *fullest) see(holder string, used int) {
	if used > f.used || used == f.used && holder < f.holder {
		*f = fullest{holder, used}
	}
}

func (f *fullest) warn(hints []string, limit quota.Limit, what string) []string {
	if !limit.Near(f.used) {
		return hints
	}
	const remedy = "see `imctl mqtt sessions`, and delete those that are abandoned"
	return append(hints, limit.Warning(fmt.Sprintf("%s %q", what, f.holder), f.used, remedy))
}
