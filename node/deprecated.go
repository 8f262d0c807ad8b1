package node

// Names that earlier releases had in this package. docs/reference/releases.md lists those that are gone.

import (
	"time"

	"imroute/node/clock"
	"imroute/node/member"
	"imroute/node/presence"
)

// FriendFunc is the type of Config.Friends.
//
// Deprecated: assign the function to Config.Friends without a conversion.
type FriendFunc = presence.FriendSource

// FriendSource is the type of Config.Friends.
//
// Deprecated: use [presence.FriendSource].
type FriendSource = presence.FriendSource

// Values of Discover.Mode.
//
// Deprecated: use [member.DiscoverLAN] and [member.DiscoverOff].
const (
	DiscoverLAN = member.DiscoverLAN
	DiscoverOff = member.DiscoverOff
)

// DefaultTimings returns the timings of a cluster whose founder was given no others.
//
// Deprecated: use [member.DefaultTimings].
func DefaultTimings() Timings { return member.DefaultTimings() }

// The types of Recover.
//
// Deprecated: use the types of the same names in package member.
type (
	RecoverConfig = member.RecoverConfig
	RecoverNode   = member.RecoverNode
	RecoverPeer   = member.RecoverPeer
	RecoverPlan   = member.RecoverPlan
)

// Errors of Recover.
//
// Deprecated: use [member.ErrRecoverPeers] and [member.ErrRecoverRunning].
var (
	ErrRecoverPeers   = member.ErrRecoverPeers
	ErrRecoverRunning = member.ErrRecoverRunning
)

// Recover makes a stopped node a member of a cluster of cfg.Peers alone.
//
// Deprecated: use [member.Recover].
func Recover(cfg RecoverConfig) (RecoverPlan, error) { return member.Recover(cfg) }

// UseRuntimeClock makes all nodes of this process measure leases with Go's own clock, for tests in
// virtual time.
//
// Deprecated: use [clock.UseRuntime].
func UseRuntimeClock() (now func() time.Duration) { return clock.UseRuntime() }

// AdminToken returns this node's token for operators. It is empty in development mode, and before
// Open has returned.
//
// Deprecated: read the file secrets/admin.token in the data folder, or create an API key.
func (n *Node) AdminToken() string {
	if n.cfg.Dev || n.self == nil || n.self.Secrets() == nil {
		return ""
	}
	return n.self.Secrets().AdminToken
}
