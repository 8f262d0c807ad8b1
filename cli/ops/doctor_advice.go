package ops

import (
	"context"
	"strings"

	"imroute/node/admin"
)

// flagAdvice says what a cluster risks without a protective flag.
var flagAdvice = []struct{ flag, check, text string }{
	{"backup-encrypt-to", "backups", "backups have all messages, and are not encrypted"},
	{"client-rate", "client rates", "one client may send as fast as it can, and fill the store"},
	{"max-open-streams", "open streams", "one user may keep any number of streamed messages open"},
	{"mqtt-max-session-expiry", "MQTT sessions", "a persistent session and its queue stay for ever if the device never returns"},
	{"trusted-proxies", "proxies", "behind a proxy, all clients share its address in limits and logs"},
}

// advise names the settings that production needs and that are off by default. Nodes for development report
// no flags.
func (d *doctor) advise(ctx context.Context, c *admin.Client, nodes []admin.NodeDetail, members int) {
	lacking := map[string][]string{}
	for _, n := range nodes {
		if n.Detail == nil {
			continue
		}
		for _, flag := range n.Detail.UnsetFlags {
			lacking[flag] = append(lacking[flag], n.Name)
		}
	}
	if members > 0 && len(lacking["backup-to"]) == members { // one node with a place is enough
		d.say("backups", advice, "the cluster makes none, so the loss of its disks is final: "+
			"give the nodes --backup-to, unless you run \"%s cluster backup\" regularly", d.Program())
	}
	for _, a := range flagAdvice {
		if names := lacking[a.flag]; len(names) > 0 {
			d.say(a.check, advice, "%s: give --%s to %s", a.text, a.flag, strings.Join(names, ", "))
		}
	}
	d.adviseOnStore(ctx, c)
}

// adviseOnMembership is silent about a single node.
func (d *doctor) adviseOnMembership(s admin.ClusterStatus) {
	if s.Voters < 3 {
		return
	}
	const guide = "see 'Run in an autoscaling group' in the manual"
	if s.Settings.RemoveAfterSeconds == 0 {
		d.say("membership", advice, "a dead node stays a member until an operator removes it. If machines come and go by themselves, "+guide)
	}
	if len(s.Zones) == 0 {
		d.say("zones", advice, "no node has --zone, so most voters may share one. If the machines are in several zones, "+guide)
	}
}

// adviseOnStore says nothing about what it cannot read, as with a key that lacks the scope.
func (d *doctor) adviseOnStore(ctx context.Context, c *admin.Client) {
	ctx, cancel := context.WithTimeout(ctx, portWait)
	defer cancel()
	if rules, err := c.StoreRules(ctx); err == nil && len(rules) == 0 {
		d.say("retention", advice, "stored messages are kept for ever, until the disks are full: set a rule with \"%s store keep\"", d.Program())
	}
	if status, err := c.StoreStatus(ctx); err == nil && status.Database {
		d.say("backups", advice, "the cluster's backups lack the messages: back up the database with its own tools")
	}
}
