package api

import (
	"imroute/mesh/wire"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/mqtt/persist"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/store"
)

// The cluster uses some names itself, in every tenant. An app that lets people choose their names may have an account
// with one of them, although that person can never log in. What the app then does to the account, such as a ban, an
// export or a deletion, would hit everything that back ends or programs have sent under that name.

// OwnName describes a name that the cluster uses itself.
type OwnName struct {
	Purpose string // for errors
	// Converses says that the name takes part in conversations, as a sender or a member of groups. The calls for a user's
	// conversations and memberships accept it.
	Converses bool
}

// OwnNameOf returns false for the name of a user.
func OwnNameOf(user string) (OwnName, bool) {
	switch {
	case user == idempotency.DefaultFrom:
		return OwnName{"back ends send under that name", true}, true
	case user == store.Nobody:
		return OwnName{"it stands for all deleted users", false}, true
	case user == persist.WebhookQueueClient:
		return OwnName{"it names the webhook's queue of MQTT messages", true}, true
	case ondemand.IsInstance(wire.ClientID{ID: user}):
		return OwnName{"servers announce a kind under that name", false}, true
	case ondemand.IsInternal(user):
		return OwnName{"Go programs send under such names", true}, true
	}
	return OwnName{}, false
}
