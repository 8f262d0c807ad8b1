package raftfsm

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"imroute/mesh/wire"
)

// Limits of bans.
const (
	MaxBans      = 10_000 // at a time; see room.go
	MaxBanReason = 200    // bytes
)

// Ban keeps a client out. A ban of a user's own id, without a device, covers all devices of that
// user. A ban holds for as long as the table has it: the table knows no clock, so the leader
// proposes the end.
type Ban struct {
	Client   wire.ClientID `cbor:"1,keyasint"`
	EndsUnix int64         `cbor:"2,keyasint,omitempty"` // seconds since 1970; 0: never
	Reason   string        `cbor:"3,keyasint,omitempty"` // for the client
	// BeganUnix is when EndsUnix was set, from ClockFeatureLevel on; 0: unknown.
	BeganUnix int64 `cbor:"4,keyasint,omitempty"`
}

func (b *Ban) check() error {
	switch {
	case b.EndsUnix < 0:
		return errors.New("the end of the ban is negative")
	case len(b.Reason) > MaxBanReason || !utf8.ValidString(b.Reason):
		return fmt.Errorf("the reason of the ban has %d bytes: want at most %d of UTF-8", len(b.Reason), MaxBanReason)
	}
	return b.Client.Validate()
}

// bans are sorted by client. Views and readers share them, so a change makes a new list.
type bans []Ban

func (l bans) find(c wire.ClientID) (int, bool) {
	return slices.BinarySearchFunc(l, c, func(b Ban, c wire.ClientID) int {
		return cmp.Or(strings.Compare(b.Client.Tenant, c.Tenant), strings.Compare(b.Client.ID, c.ID))
	})
}

// count returns how many bans a tenant has.
func (l bans) count(tenant string) int {
	first, _ := l.find(wire.ClientID{Tenant: tenant})
	end, _ := l.find(wire.ClientID{Tenant: tenant + "\x00"})
	return end - first
}

// of returns the ban that keeps a client out: its own, or that of its user.
func (l bans) of(c wire.ClientID) (Ban, bool) {
	for _, id := range []string{c.ID, c.User()} {
		if i, ok := l.find(wire.ClientID{Tenant: c.Tenant, ID: id}); ok {
			return l[i], true
		}
	}
	return Ban{}, false
}

// ban keeps a client out from now on. The event makes its node close the session. The route stays
// until that node has done so.
func (t *Table) ban(b Ban, operator bool) (Result, []Event) {
	i, again := t.bans.find(b.Client)
	own := t.bans.count(b.Client.Tenant)
	if !again && !t.fits(claim{limit: MaxBans, used: len(t.bans), own: own, more: 1, operator: operator}) {
		return refuse(wire.Refused, "%d clients are banned, %d of them in this tenant: lift some bans", len(t.bans), own), nil
	}
	t.bans = slices.Clone(t.bans)
	if again {
		t.bans[i] = b
	} else {
		t.bans = slices.Insert(t.bans, i, b)
	}
	return Result{Code: wire.OK}, []Event{{Kind: ClientBanned, Route: Route{Client: b.Client}}}
}

// endBans removes all bans for which over returns true. There may be none.
func (t *Table) endBans(over func(Ban) bool) Result {
	t.bans = slices.DeleteFunc(slices.Clone(t.bans), over)
	return Result{Code: wire.OK}
}

// Over tells whether the ban ends at that time or before. The leader then proposes KindBansEnd.
func (b Ban) Over(unix int64) bool { return b.EndsUnix != 0 && b.EndsUnix <= unix }

// Ban returns the ban that keeps a client out, as far as this node knows.
func (f *FSM) Ban(c wire.ClientID) (Ban, bool) { return bans(f.Bans()).of(c) }

// Bans lists the bans by tenant and client. Do not change the list.
func (f *FSM) Bans() []Ban {
	f.metaMu.RLock()
	defer f.metaMu.RUnlock()
	return f.table.bans
}
