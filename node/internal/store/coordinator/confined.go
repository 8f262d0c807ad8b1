package coordinator

import (
	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/store"
)

// forOtherDevice reports whether c is a message to the user of s whose sender may reach only other devices: one that
// the message names, or those that see the sender.
func forOtherDevice(s ownership.Holder, c *store.Change) bool {
	if c.Uninvited && !access.MayGetUninvited(s, c.From, c.Relay) {
		return true
	}
	if !c.HasProps || c.Kind != store.Send || c.To.Kind != wire.ToClient {
		return false
	}
	own := s.Client()
	if own.User() != c.To.Name || own.ID == c.From {
		return false
	}
	props, _ := c.Content()
	device := mqttmsg.ConfinedTo(props)
	return device != "" && device != own.ID
}
