package node

import (
	"slices"
	"strings"
	"time"

	"imroute/node/internal/base/clock"
)

// Ready returns a channel that is closed once the node holds a lease and takes clients for the first time. It is also
// closed if the node refuses clients because it is drained, its disk is nearly full, or it lacks a protection of its
// cluster. [Node.Readiness] names such a cause.
func (n *Node) Ready() <-chan struct{} { return n.ready }

// becameReady follows each lease, and acts on the first.
func (n *Node) becameReady() {
	n.readyOnce.Do(func() {
		if why := n.whyNotReady(); why != "" {
			n.log.Warn("not ready: " + why)
			n.group.Go(n.logWhenReady)
		} else {
			n.logReady()
		}
		n.yieldPorts()
		close(n.ready)
	})
}

// whyNotReady returns why a node with a lease takes no clients until an operator acts, with the remedy, or "".
func (n *Node) whyNotReady() string {
	var drained string
	if self, ok := n.fsm.Node(n.id); ok && self.Drain { // Member.Draining may follow the table later
		drained = "it is drained: `imctl node drain " + n.name + " --cancel` lets it take clients again"
	}
	causes := []string{n.api.Protections.Obstacle(), drained, n.api.DiskObstacle()}
	return strings.Join(slices.DeleteFunc(causes, func(cause string) bool { return cause == "" }), "; ")
}

func (n *Node) logWhenReady() {
	for clock.Sleep(n.ctx, time.Second) {
		if n.whyNotReady() == "" {
			n.logReady()
			return
		}
	}
}

func (n *Node) logReady() {
	addrs := n.Addrs()
	n.log.Info("ready", "mesh", addrs.Mesh, "client_tcp", addrs.ClientTCP, "client_ws", addrs.ClientWS, "admin", addrs.Admin)
}
