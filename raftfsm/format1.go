package raftfsm

import (
	"cmp"

	"imroute/mesh/wire"
)

// This file has what the table needs for clusters of format 1, the release ba99026. Those are the
// clusters below TrustFeatureLevel.

// Inherited has the public sides of the secrets that all nodes shared below TrustFeatureLevel. They
// stay valid after the level is raised, whichever nodes come and go, until KindRotate ends them.
type Inherited struct {
	Admin   wire.Key `cbor:"1,keyasint,omitzero"`  // SHA-256 of the admin token
	Login   wire.Key `cbor:"2,keyasint,omitzero"`  // Ed25519 public key for login tokens
	LoginID string   `cbor:"3,keyasint,omitempty"` // the kid by which those tokens name the key
}

// inheritedUses is how many nodes may join with a token from the time when nobody counted.
const inheritedUses = MaxNodes

// raiseLevel executes KindFeatureLevel. Credentials are carried over by the same entry, so there is
// no moment at which they are refused.
func (t *Table) raiseLevel(c *Command) (_ Result, events []Event) {
	if c.Level < t.FeatureLevel {
		return refuse(wire.Refused, "feature level is %d already and never goes down", t.FeatureLevel), nil
	}
	// Programs that know less than RevisionFeatureLevel carry nothing over, and all tables must agree.
	if t.FeatureLevel < TrustFeatureLevel && c.Level >= RevisionFeatureLevel {
		t.Settings.Inherited = c.Inherited
		for id, token := range t.tokens {
			token.Uses = inheritedUses
			t.tokens[id] = token
		}
	}
	if t.FeatureLevel < MembershipFeatureLevel && c.Level >= MembershipFeatureLevel {
		t.Settings.KeepsSurplus = true
	}
	if t.FeatureLevel < PrivateFeatureLevel && c.Level >= PrivateFeatureLevel {
		events = []Event{{Kind: GroupAccessChanged, Topic: wire.Topic{Tenant: AllTenants, Kind: wire.TopicGroup}}}
		for _, m := range t.nodes {
			m.SignedUntil = Unrecorded
		}
	}
	t.FeatureLevel = c.Level
	t.adoptIDKinds()
	return Result{Code: wire.OK}, events
}

// endInherited ends the shared secret of that kind, and returns its public side.
func (t *Table) endInherited(secret Secret) (ended wire.Key) {
	in := &t.Settings.Inherited
	if secret == AdminToken {
		ended, in.Admin = in.Admin, wire.Key{}
		return ended
	}
	ended, in.Login, in.LoginID = in.Login, wire.Key{}, ""
	return ended
}

// migrate gives a log entry of format 1 the meaning that it had when it was written. level is the
// feature level at that entry.
//
// In format 1, KindSetSettings replaced all settings. It always named the voters, and left out
// settings with the value zero. Today a setting that is left out stays as it is. So below
// TrustFeatureLevel, a proposer that changes the voters has to name every setting.
func (c *Command) migrate(level uint32) {
	if c.Kind != KindSetSettings || level >= TrustFeatureLevel || c.Settings.Voters == nil {
		return
	}
	c.Settings.Duplicate = cmp.Or(c.Settings.Duplicate, new(DuplicateReplace))
	c.Settings.OnePerClass = cmp.Or(c.Settings.OnePerClass, new(false))
}
