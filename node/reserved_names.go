package node

import (
	"fmt"
	"slices"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/gateway"
	"imroute/node/internal/mqtt/persist"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/store"
)

// The cluster gives these ids a meaning in every tenant. A person with one would read what was sent to it or by it.
var (
	reservedNames    = []string{idempotency.DefaultFrom, store.Nobody, persist.WebhookQueueClient}
	reservedPrefixes = slices.Concat(ondemand.ProgramPrefixes, []string{accounts.IDPrefix})
)

// checkPersonName implements auth.Options.CheckUser.
func checkPersonName(user wire.ClientID) error {
	if slices.Contains(reservedNames, user.ID) || strings.HasSuffix(user.ID, gateway.StompSuffix) {
		return fmt.Errorf("the name %q is reserved: a person needs another one", user.ID)
	}
	for _, prefix := range reservedPrefixes {
		if strings.HasPrefix(user.ID, prefix) {
			return fmt.Errorf("names that begin with %q are reserved: a person needs another one", prefix)
		}
	}
	return nil
}

// checkUserName is checkPersonName with the ids of kinds and holders. Recorded ones count also while their servers are down.
func (n *Node) checkUserName(user wire.ClientID) error {
	if recorded := n.api.Protections.Reserving(user); recorded != "" {
		return fmt.Errorf("the name %q is reserved for %s, until an operator runs `imctl cluster unprotect`: a person needs another one", user.ID, recorded)
	}
	if kind, ok := n.starter.KindOf(user); ok {
		return fmt.Errorf("the name %q is reserved for the kind %q, until an operator runs `imctl kind remove`: a person needs another one", user.ID, kind.Pattern())
	}
	return checkPersonName(user)
}

// checkName implements gateway.Config.CheckName.
func (n *Node) checkName(id wire.ClientID) *wire.Error {
	if n.cfg.Dev {
		return nil
	}
	if err := n.checkUserName(wire.ClientID{Tenant: id.Tenant, ID: id.User()}); err != nil {
		return wire.Errorf(wire.BadToken, `%v, and a server's token the claim "imroute_sub":"id" or "slots":true`, err)
	}
	return nil
}
