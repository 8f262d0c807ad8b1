package mqtt

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/access"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/telemetry/refusal"
)

// This file has what is special about a client with an account: one of the password file, an anonymous
// one, or one whose certificate names a user.

// byPassword logs a client in that has no token or certificate.
func (c *conn) byPassword(ctx context.Context, clientID string) (auth.Identity, *wire.Error) {
	user := c.hello.UserName.Value
	account, why := c.server.Accounts.LogIn(ctx, user, string(c.hello.Password), clientID)
	if why != nil {
		return auth.Identity{Client: c.server.Accounts.Named(user, clientID).ID()}, why // for the log
	}
	return c.adopt(account), nil
}

// asUser logs a client in whose user name is proven.
func (c *conn) asUser(name string) auth.Identity {
	return c.adopt(c.server.Accounts.Named(name, cmp.Or(c.hello.ClientID, newClientID())))
}

func (c *conn) adopt(account *accounts.Account) auth.Identity {
	c.account, c.device = account, true
	c.node.Adopt(account)
	return auth.Identity{Client: account.ID()}
}

// restricts returns Message.Restricted for what the client publishes.
func (c *conn) restricts() bool { return !c.device && c.server.Rules.PrivateByDefault() }

// assignedID returns the client id with which the client reaches this session again.
func (c *conn) assignedID() string {
	if c.account != nil {
		return c.account.ClientID
	}
	return c.host.Client().ID
}

// mayReceive reports whether the ACL file lets the client have a message. It takes no lock. A filter
// may well match more than the client can read, so false is no refusal to report.
func (c *conn) mayReceive(topic string) bool { return c.account == nil || c.node.MayReceive(topic) }

// mayMatch is mayReceive for a message, which may also be one of a room.
func (c *conn) mayMatch(m *mqttmsg.Message) bool {
	return !c.device || c.mayReceive(m.Topic) && !c.node.Hides(m)
}

// dropForbiddenWill takes a will out of the CONNECT if the ACL file forbids it, or if it is a device's will for a room. Mosquitto accepts such a
// client, and bridges rely on that.
func (c *conn) dropForbiddenWill() {
	w := c.hello.Will
	if w == nil {
		return
	}
	if why := cmp.Or(c.node.MayWrite(w.Topic), c.node.KeptOutOfRoom(w.Topic)); why != nil {
		c.report(refusal.Will, w.Topic, why)
		c.hello.Will = nil
	}
}

// screenByACL returns why the client may not have a subscription, or nil. Only one to presence, or a
// persistent session's share, can be refused. Any other that can bring no message is granted as by Mosquitto,
// and operators learn of it.
func (c *conn) screenByACL(sub *subscription) *wire.Error {
	if sub.Share != "" && c.sharesUnderACL() {
		return c.mayTakeTurns(sub)
	}
	if c.account == nil || packet.HasWildcard(sub.Filter) || c.mayReceive(sub.Filter) {
		return nil
	}
	why := access.Unreadable(sub.Filter)
	if strings.HasPrefix(sub.Filter, presencePrefix) {
		return why
	}
	c.report(refusal.Subscription, sub.Text(), why)
	return nil
}

// sharesUnderACL reports whether the client's shared subscriptions need the consent of the ACL file.
func (c *conn) sharesUnderACL() bool {
	return c.account != nil && c.persistent && c.server.Accounts.HasACL()
}

func (c *conn) mayTakeTurns(sub *subscription) *wire.Error {
	return access.MayTakeTurns(c.server.Accounts.ACL(), c.account, sub.Filter)
}

// watchShare follows the ACL file for a subscription that the connection has just got.
func (c *conn) watchShare(sub *subscription) {
	if sub.Share != "" && c.sharesUnderACL() {
		c.server.Accounts.Watch(c)
		c.closeIfForbidden(sub) // the file may have changed since screenByACL
	}
}

// ACLChanged implements accounts.Watcher.
func (c *conn) ACLChanged() {
	for _, sub := range c.shares() {
		c.closeIfForbidden(sub)
	}
}

// closeIfForbidden ends the connection, because MQTT cannot end one subscription.
func (c *conn) closeIfForbidden(sub *subscription) {
	if why := c.mayTakeTurns(sub); why != nil {
		c.host.Close(why.Code, why.Text)
	}
}

func (c *conn) shares() []*subscription {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.subs.shared))
}

// leaveForbiddenShares takes them out of the session of a connection that has ended.
func (c *conn) leaveForbiddenShares() {
	if !c.sharesUnderACL() {
		return
	}
	c.server.Accounts.Forget(c)
	ctx, cancel := context.WithTimeout(context.Background(), clusterTimeout)
	defer cancel()
	for _, sub := range c.shares() {
		if c.mayTakeTurns(sub) != nil && c.session.Unsubscribe(ctx, sub.Share, sub.Filter) != nil {
			return // the next login drops them
		}
	}
}
