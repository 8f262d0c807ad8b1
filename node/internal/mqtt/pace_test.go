package mqtt

import (
	"cmp"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/mqtt/sys"
	"imroute/node/internal/telemetry/refusal"
	"imroute/node/internal/transport"
)

// meter is a host that counts what a connection charges.
type meter struct {
	transport.ProtocolSession
	packets, bytes int
}

func (m *meter) Charge(size int)       { m.packets, m.bytes = m.packets+1, m.bytes+size }
func (m *meter) Pace()                 { m.packets++ }
func (m *meter) Client() wire.ClientID { return wire.ClientID{ID: "c"} }
func (m *meter) CloseCode() wire.Code  { return wire.None }
func (m *meter) Reply([]byte)          {}
func (m *meter) Resume()               {}
func (m *meter) Rest()                 {}

// noNode serves a client whose topics are all refused.
type noNode struct{ Node }

func (noNode) Refused(refusal.What, string, *wire.Error) {}
func (noNode) ScreensJoins() bool                        { return false }
func (noNode) Gather()                                   {}
func (noNode) Flush()                                    {}

// charged returns what a packet costs. Its topics must be forbidden, because there is no node.
func charged(t *testing.T, p packet.Packet) *meter {
	m, b := &meter{}, p.Append(nil, packet.V5)
	h, err := packet.ParseHeader(b)
	if err != nil {
		t.Fatal(err)
	}
	c := &conn{
		server: &Server{Rules: allPrivate{}}, meter: new(sys.Meter), host: m, node: noNode{},
		version: packet.V5, header: h, body: b[h.Size:],
	}
	if why := cmp.Or(c.Handle(), c.awaitChanges()); why != nil {
		t.Fatal(why)
	}
	return m
}

func TestTopicAndPropertiesCountAgainstTheRate(t *testing.T) {
	long := strings.Repeat("x", 1000)
	props := packet.Properties{User: []packet.UserProperty{{Name: "data", Value: long}}}
	if m := charged(t, &packet.Publish{Topic: presencePrefix + long, Properties: props}); m.bytes < 2*len(long) {
		t.Errorf("%d bytes were charged, want at least %d", m.bytes, 2*len(long))
	}
}

func TestEachFilterCountsAgainstTheRate(t *testing.T) {
	filters := []packet.Subscription{{Filter: "$u/x"}, {Filter: "$u/y"}, {Filter: "$u/z"}}
	if m := charged(t, &packet.Subscribe{PacketID: 1, Subscriptions: filters}); m.packets != len(filters) {
		t.Errorf("%d filters were charged, want %d", m.packets, len(filters))
	}
}

type allPrivate struct{}

func (allPrivate) PrivateByDefault() bool { return true }
