package routing

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/quorum"
	"imroute/raftfsm"
)

// restricted is a sender that may only send to the clients that match its patterns.
type restricted struct {
	*fakeSession
	patterns []string
}

func (restricted) SeesCauses() bool { return false }

func (s restricted) MaySendTo(client string) bool {
	return slices.ContainsFunc(s.patterns, func(p string) bool {
		prefix, any := strings.CutSuffix(p, "*")
		return p == client || any && strings.HasPrefix(client, prefix)
	})
}

// TestRouterKeepsToGrants: a message to a user reaches only devices that the sender may address.
// This holds for devices from the local table, from a second look-up, and from the read that finds
// devices instead of the id.
func TestRouterKeepsToGrants(t *testing.T) {
	all := []string{"eve", "eve/phone", "eve/web"}
	for _, c := range []struct {
		grants, online []string
		want           []string // who takes it
	}{
		{[]string{"eve"}, all, []string{"eve"}},
		{[]string{"eve"}, all[1:], nil},
		{[]string{"eve"}, all[1:2], nil},
		{[]string{"eve", "eve/web"}, all, []string{"eve", "eve/web"}},
		{[]string{"eve", "eve/web"}, all[1:], []string{"eve/web"}},
		{[]string{"eve", "eve/*"}, all, all},
		{[]string{"eve*"}, all, all},
		{[]string{"*"}, all, all},
	} {
		// how many devices the local table has; the others are found later
		for _, known := range []int{len(c.online), 1, 0} {
			if known > len(c.online) {
				continue
			}
			g := newRouterRig(t)
			alice := restricted{g.login("alice", 10), c.grants}
			who := map[string]*fakeSession{}
			late := map[string]raftfsm.Route{}
			for i, id := range c.online {
				epoch := wire.Epoch(11 + i)
				who[id] = g.login(id, epoch)
				if i < known {
					g.routes[id] = route(id, rigSelf, epoch)
				} else {
					late[id] = route(id, rigSelf, epoch)
				}
			}
			catchUp := func() { // called with the rig locked
				maps.Copy(g.routes, late)
			}
			g.truth = func(id string) (quorum.Location, error) {
				catchUp()
				r, ok := g.routes[id]
				return quorum.Location{Route: r, Found: ok, Devices: !ok}, nil
			}
			g.refresh = func(context.Context) error { g.set(catchUp); return nil }
			g.Send(alice, &Order{}, alice.message(wire.ToClient, "eve", 1, wire.AckOwner), patience)
			result := <-alice.results
			var got []string
			for id, s := range who {
				if len(s.took()) > 0 {
					got = append(got, id)
				}
			}
			slices.Sort(got)
			want := c.want
			if known <= 1 && c.online[0] == "eve" && len(want) > 1 {
				// a message that reached the id itself causes no search for more devices
				want = want[:1]
			}
			told := "1 offline"
			switch {
			case len(want) > 1 || len(want) == 1 && want[0] != "eve":
				told = fmt.Sprintf("1 delivered reached %d", len(want))
			case len(want) == 1:
				told = "1 delivered n1"
			}
			if !slices.Equal(got, want) || result != told {
				t.Errorf("%v, online %v, %d of them known: %v took it, told %q; want %v, %q", c.grants, c.online, known, got, result, want, told)
			}
			g.end()
		}
	}
}

// TestTurnToDevicesKeepsAnswers: an answer goes to the id that asked, and never to another device
// instead.
func TestTurnToDevicesKeepsAnswers(t *testing.T) {
	g := newRouterRig(t)
	alice, phone := g.login("alice", 10), g.login("eve/phone", 11)
	g.routes["eve/phone"] = route("eve/phone", rigSelf, 11)
	g.truth = func(string) (quorum.Location, error) { return quorum.Location{Devices: true}, nil }
	for counter, re := range []uint64{7, 0} {
		m := alice.message(wire.ToClient, "eve", uint64(counter+1), wire.AckOwner)
		m.Re, m.ReInstance = re, re
		g.Send(alice, nil, m, patience)
		if re != 0 {
			alice.wants(t, "1 offline")
		} else {
			alice.wants(t, "2 delivered reached 1")
		}
	}
	if got := phone.took(); !slices.Equal(got, []uint64{2}) {
		t.Errorf("the phone took %v", got)
	}
}

// TestAllowedDevicesAllocatesNothing: the check runs for each message to a user.
func TestAllowedDevicesAllocatesNothing(t *testing.T) {
	g := newRouterRig(t)
	var o Sender = restricted{g.login("alice", 10), []string{"eve", "eve/w*"}}
	var from []raftfsm.Device
	for _, id := range []string{"eve", "eve/phone", "eve/web"} {
		from = append(from, raftfsm.Device{ID: id[3:], Route: route(id, rigSelf, 1)})
	}
	buf := make([]raftfsm.Device, len(from))
	left := 0
	if n := testing.AllocsPerRun(100, func() {
		copy(buf, from)
		left = len(allowed(o, buf))
	}); n != 0 || left != 2 {
		t.Errorf("%v allocations, %d left", n, left)
	}
}
