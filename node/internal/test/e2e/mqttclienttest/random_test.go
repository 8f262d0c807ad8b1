package mqttclienttest

import (
	"bufio"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

// TestRandomPackets sends valid packets in any order, first without a store and then with one. Each
// packet that needs an answer must get it, publishes in their order, unless the connection ends.
func TestRandomPackets(t *testing.T) {
	c := start(t, 1, nil)
	finished := 0
	const rounds = 60
	for seed := range uint64(rounds) {
		d := dice{rand.New(rand.NewPCG(seed, 1)), seed >= rounds/2, seed%3 == 0}
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { finished += d.play(t, c.nodes[0].MQTTAddr()) }) {
			return
		}
	}
	if finished < rounds/2 {
		t.Errorf("only %d of %d connections lasted to their end", finished, rounds)
	}
}

// dice draws packets.
type dice struct {
	*rand.Rand
	store bool // packets may need the store
	rude  bool // acknowledgements may have the wrong type for a message in flight, which ends the connection
}

func pick[T any](d dice, from ...T) T { return from[d.IntN(len(from))] }

func (d dice) hello() *packet.Connect {
	h := &packet.Connect{Version: pick(d, packet.V311, packet.V5), ClientID: pick(d, "a", "b"), CleanStart: true}
	h.ReceiveMaximum, h.TopicAliasMaximum = pick[uint16](d, 0, 1), pick[uint16](d, 0, 1)
	if d.store {
		h.CleanStart, h.SessionExpiry = pick(d, true, false), pick[uint32](d, 0, 60)
		h.Will = pick(d, nil, &packet.Will{Topic: "x/y", QoS: 1})
	}
	return h
}

// packet returns a packet, and the type of its answer or 0.
func (d dice) packet(id uint16) (packet.Packet, packet.Type) {
	filter := pick(d, "x", "x/y", "x/+", "#", "$share/g/x/#", "$u/a", "$presence/b")
	switch d.IntN(6) {
	case 0:
		sub := packet.Subscription{Filter: filter, QoS: byte(d.IntN(3))}
		return &packet.Subscribe{PacketID: id, Subscriptions: []packet.Subscription{sub, sub}}, packet.SUBACK
	case 1:
		return &packet.Unsubscribe{PacketID: id, Filters: []string{filter}}, packet.UNSUBACK
	case 2:
		return &packet.Ack{Kind: packet.PUBREL, PacketID: id}, packet.PUBCOMP
	case 3:
		ack := &packet.Ack{Kind: pick(d, packet.PUBACK, packet.PUBREC, packet.PUBCOMP), PacketID: pick[uint16](d, 1, 2, 1<<15)}
		if !d.rude {
			ack.PacketID += 10_000
		}
		return ack, 0
	}
	p := &packet.Publish{Topic: pick(d, "x", "x/y", "$x"), QoS: byte(d.IntN(3)), Retain: pick(d, true, false), PacketID: id}
	if d.store {
		p.Topic, p.Payload = pick(d, p.Topic, p.Topic, "$u/a"), pick(d, nil, []byte("payload"))
	}
	return p, []packet.Type{0, packet.PUBACK, packet.PUBREC}[p.QoS]
}

// play returns 1 if the connection lasted until the last answer, and otherwise 0.
func (d dice) play(t *testing.T, addr string) int {
	h := d.hello()
	script := h.Append(nil, h.Version)
	var inOrder []string
	others := 0
	for id := range uint16(40) {
		p, answer := d.packet(id + 1)
		script = p.Append(script, h.Version)
		if answer == packet.SUBACK || answer == packet.UNSUBACK {
			others++
		} else if answer != 0 {
			inOrder = append(inOrder, fmt.Sprint(answer, id+1))
		}
	}
	conn := must(net.Dial("tcp", addr))(t)
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(2 * mqtttest.Timeout))
	must(conn.Write(script))(t)
	for in := bufio.NewReader(conn); len(inOrder)+others > 0; {
		p, err := packet.Read(in, h.Version, packet.FromServer, packet.MaxBody)
		if _, bad := errors.AsType[*packet.Error](err); bad || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("%v, while waiting for %q and %d others", err, inOrder, others)
		}
		if err != nil {
			return 0
		}
		switch ack, _ := p.(*packet.Ack); {
		case p.Type() == packet.SUBACK, p.Type() == packet.UNSUBACK:
			others--
		case ack == nil, ack.Kind == packet.PUBREL:
		case slices.Index(inOrder, fmt.Sprint(ack.Kind, ack.PacketID)) != 0:
			t.Fatalf("got %s while waiting for %q", mqtttest.Describe(p), inOrder)
		default:
			inOrder = inOrder[1:]
		}
	}
	return 1
}
