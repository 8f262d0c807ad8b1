package node

import (
	"imroute/node/admin"
	"imroute/node/webhook"
)

// webhooks describes the back ends of this node for operators.
func (n *Node) webhooks() (all []admin.Webhook) {
	cfg := &n.cfg.Webhook
	urls := map[string]string{
		"events": cfg.URL, "login": cfg.LoginURL, "friends": cfg.FriendsURL, "message": cfg.MessageURL, "join": cfg.JoinURL,
	}
	for _, s := range append(n.backends.States(), n.hooks.States()...) {
		w := admin.Webhook{
			Kind: s.Kind, URL: webhook.Shown(urls[s.Kind]), Failures: s.Failures,
			Delivered: s.Events.Delivered, Queued: uint32(s.Events.Queued), Dropped: s.Events.Dropped(),
		}
		if s.Took > 0 { // an older failure may be over
			w.Failing, w.TookMS = s.Failing, uint32(max(s.Took.Milliseconds(), 1))
		}
		all = append(all, w)
	}
	return all
}
