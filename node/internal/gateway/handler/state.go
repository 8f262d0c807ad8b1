package handler

import (
	"sync/atomic"

	"imroute/node/internal/access/accounts"
	"imroute/node/internal/gateway"
	"imroute/node/internal/hooks/admission"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/presence"
	"imroute/node/internal/routing/replay"
	"imroute/node/internal/routing/topic"
)

// Incarnation is one incarnation of this node. A session belongs to the one in which it logged in.
type Incarnation struct {
	*ownership.Incarnation
	Routed *routing.Incarnation // its groups and services
	Joins  *topic.Joins         // finds out when all nodes know them
	Replay *replay.Service
}

// state is what the node keeps with a session.
type state struct {
	// permitted is set only before the login, if the login webhook has said who the client is. That
	// answer had the permissions too.
	permitted bool
	// account is fixed before the login. It is nil unless an MQTT client has logged in by its user name.
	account *accounts.Account

	// Fixed by Login.
	incarnation *Incarnation
	sender      uint64 // the instance in the session's messages
	member      *routing.Member
	replay      *replay.Client

	metAnother bool // likewise: the id may have had another holder during the login

	subscribed atomic.Int32 // about how many MQTT subscriptions the session has

	// Owned by the session's read goroutine, or by the step of queue that runs. With MQTT, watcher
	// belongs to the goroutine that changes subscriptions.
	order   routing.Order
	watcher *presence.Watcher // nil until the client watches another client
	queue   *admission.Queue  // nil until a frame waits for a hook

	hasStored bool // likewise; the session, or its predecessor here, has sent a message with keep

	counted bool // by Config.Seen, once the login has succeeded
}

// stateOf returns the state of a session. It may be nil until Login has admitted the session, and
// the gateway passes on no frame before that.
func stateOf(s *gateway.Session) *state {
	a, _ := s.Attachment.(*state)
	return a
}

// accountOf returns the account of a session, or nil.
func accountOf(s *gateway.Session) *accounts.Account {
	if a := stateOf(s); a != nil {
		return a.account
	}
	return nil
}

// loggedIn reports whether Login has admitted the session. a may be nil.
func (a *state) loggedIn() bool { return a != nil && a.incarnation != nil }
