package keep

import (
	"imroute/mesh/wire"
	"imroute/node/internal/history"
	"imroute/node/internal/routing/message"
)

// forOtherDevice reports whether c is a message to the user of s whose sender may reach only another device.
func forOtherDevice(s Session, c *history.Change) bool {
	if !c.HasProps || c.Kind != history.Send || c.To.Kind != wire.ToClient {
		return false
	}
	own := s.Client()
	if own.User() != c.To.Name || own.ID == c.From {
		return false
	}
	props, _ := c.Content()
	device := message.ConfinedTo(props)
	return device != "" && device != own.ID
}
