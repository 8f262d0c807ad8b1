package discover

import (
	"cmp"
	"context"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

func TestWhoMayFound(t *testing.T) {
	for name, c := range map[string]struct {
		self, other Config
		waitsFor    string // empty: it founds
	}{
		"saw a member before a restart": {Config{Node: 1, SeenAt: "a:7900"}, Config{Node: 2}, "has seen a member at a:7900"},
		"hears one that saw a member":   {Config{Node: 1}, Config{Node: 2, SeenAt: "a:7900"}, "has seen the cluster"},
		"only joins":                    {Config{Node: 1, JoinOnly: true}, Config{Node: 2}, "only joins"},
		"a lower id only joins":         {Config{Node: 2}, Config{Node: 1, JoinOnly: true}, ""},
		"a joiner is not counted":       {Config{Node: 1, Expect: 2}, Config{Node: 2, JoinOnly: true}, "1 of 2 nodes"},
	} {
		synctest.Test(t, func(t *testing.T) {
			lan := &ether{}
			openOn(t, lan, c.other)
			_, err := seekBriefly(t, openOn(t, lan, c.self))
			if (err == nil) != (c.waitsFor == "") || err != nil && !strings.Contains(err.Error(), c.waitsFor) {
				t.Errorf("%s: %v, want %q", name, err, c.waitsFor)
			}
		})
	}
}

func TestSeekerOutlivesMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lan, host := &ether{}, &testHost{}
		summary := Summary{Nodes: 3, Clients: 7, Stores: true}
		member := openOn(t, lan, Config{Node: 2, Host: &testHost{summary: summary}})
		member.Become(77, [32]byte{1}, "a:7900")
		seeker := openOn(t, lan, Config{Node: 1, Host: host})
		if found, err := seekBriefly(t, seeker); len(found) != 1 || !reflect.DeepEqual(found[0].Summary, summary) || host.seenAt != "a:7900" {
			t.Fatalf("found %+v, recorded %q: %v", found, host.seenAt, err)
		}
		_ = member.Close()
		time.Sleep(2 * memberTTL)
		if _, err := seekBriefly(t, seeker); err == nil {
			t.Error("the seeker founds a second cluster")
		}
	})
}

// TestSummaryFits: a member's announcement that fills a packet without a summary can still be sent.
func TestSummaryFits(t *testing.T) {
	const most = math.MaxUint64
	versions := slices.Repeat(raftfsm.Versions{most}, raftfsm.MaxVersions)
	large := Summary{
		Nodes: 1000, Clients: 1 << 30, Stores: true, Superseded: true, Serving: true,
		Compares: true, Table: versions, Store: versions, Members: most, Epoch: most, Offer: most, Accepted: most,
	}
	a := openOn(t, &ether{}, Config{Node: 1, Host: &testHost{summary: large}})
	msg := Announcement{State: Member}
	for range maxView {
		msg.View = append(msg.View, Seen{Node: wire.NodeID(math.MaxUint64), Instance: math.MaxUint64})
	}
	for packet := []byte(nil); len(packet) < MaxPacket-1; packet, _ = a.cfg.Key.seal(&msg) {
		msg.Name += "x"
	}
	if err := a.send(&msg, a.cfg.Key); err != nil {
		t.Error(err)
	}
}

type testHost struct {
	summary Summary
	seenAt  string
}

func (h *testHost) KeepSeenCluster(addr string) error {
	h.seenAt = addr
	return nil
}

func (*testHost) IsMember(wire.NodeID, string) bool { return true }
func (*testHost) Seeking(string)                    {}
func (h *testHost) Summary() Summary                { return h.summary }
func (*testHost) NewestKey() *Key                   { return nil }

func openOn(t *testing.T, lan *ether, cfg Config) *Agent {
	cfg.Key, cfg.Conn = testKey(t, "office", 1), lan.conn(cfg.Node.String())
	cfg.Host = cmp.Or[AnnouncedNode](cfg.Host, &testHost{})
	a := Open(cfg)
	t.Cleanup(func() { _ = a.Close() })
	return a
}

func seekBriefly(t *testing.T, a *Agent) ([]Announcement, error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	return a.Seek(ctx)
}
