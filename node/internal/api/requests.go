package api

import (
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// RouteQuery asks for one client's route. Client is valid.
type RouteQuery struct {
	Client      wire.ClientID
	Consistency string // admin.Linearizable or admin.Local
	AllNodes    bool   // also ask every node what its own table says
}

// AssignQuery asks where a client should connect. Client is valid.
type AssignQuery struct {
	Client    wire.ClientID
	Transport string // "tcp" or "ws"
}

// Publication is an admin.PublishRequest whose sender, payload and QoS are checked.
type Publication struct {
	From       wire.ClientID
	Topic      string
	Payload    []byte
	QoS        uint8
	Retain     bool
	Properties *admin.MQTTProperties // may be nil
}

// NewJoinToken is a checked admin.JoinTokenRequest.
type NewJoinToken struct {
	TTL      time.Duration
	Uses     uint32
	Name     string // that the node must have; empty: any
	NonVoter bool   // the node never votes
}

// Key is what an API key may do.
type Key struct {
	ID        string
	Name      string // who or what has the key; for the audit log
	Scopes    wire.Scope
	Tenant    string
	OneTenant bool // the key is for Tenant alone, which may be the empty one
}
