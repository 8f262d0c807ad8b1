package mqtt

import (
	"slices"
	"time"
	"unsafe"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/routing"
)

// Props returns what a wire.Forward needs beside topic, sender and payload to carry m.
func Props(m *mqttmsg.Message) []byte { return appendProps(nil, m) }

func appendProps(dst []byte, m *mqttmsg.Message) []byte {
	rest := mqttmsg.Message{QoS: m.QoS, Retain: m.Retain, Restricted: m.Restricted, Expires: m.Expires, At: m.At, Properties: m.Properties}
	return rest.Append(dst)
}

// messageOf begins the message for props, which it keeps. A sender without MQTT has none: its
// message has QoS 1 if it must arrive. The result is nil if props cannot be read.
func (s *Server) messageOf(props []byte, mustArrive bool) *mqttmsg.Message {
	if props != nil {
		m, _ := mqttmsg.Decode(props) // nil after an error
		return m
	}
	m := &mqttmsg.Message{Restricted: s.Rules.PrivateByDefault()}
	if mustArrive {
		m.QoS = 1
	}
	return m
}

// fromForward copies a message for one client.
func (s *Server) fromForward(f *wire.Forward) *mqttmsg.Message {
	all := make([]byte, 0, len(f.Props)+len(f.To)+len(f.From)+len(f.Payload)) // one allocation
	props, all := cut(append(all, f.Props...))
	m := s.messageOf(props, f.Ack != wire.AckNone)
	if m == nil {
		return nil
	}
	to, all := cut(append(all, f.To...))
	from, all := cut(append(all, f.From...))
	m.Payload, _ = cut(append(all, f.Payload...))
	m.Topic, m.From = fixed(to), fixed(from)
	m.Sender, m.Counter = f.Instance, f.Counter
	return m
}

// cut separates the bytes of b from its spare capacity. used is nil if there are none.
func cut(b []byte) (used, spare []byte) {
	if len(b) == 0 {
		return nil, b
	}
	return slices.Clip(b), b[len(b):]
}

// fixed returns bytes that never change as a string.
func fixed(b []byte) string {
	return unsafe.String(unsafe.SliceData(b), len(b))
}

// fromFrame makes the *mqttmsg.Message that all clients of this node share. It is nil if they must
// not get it.
func (s *Server) fromFrame(tenant string, f *wire.Frame) any {
	m := s.messageOf(f.Props, f.Ack != wire.AckNone || f.At != 0)
	if m == nil || f.Code == wire.Gone {
		return (*mqttmsg.Message)(nil)
	}
	m.From, m.Payload = f.From, f.Payload
	if f.Kind == wire.ToGroup || f.Kind == wire.ToTopic { // otherwise see sendDirect
		m.Topic = f.To
		makeSafe(m)
	}
	m.Sender, m.Counter, m.Seq = f.Instance, f.ID, f.Seq
	if s.latest.outdated(tenant, m) || s.isRepeat(m) {
		return (*mqttmsg.Message)(nil)
	}
	if f.At != 0 {
		m.At = f.At
	}
	return m
}

// makeSafe does once what each subscriber of m would have to do. The topic stays, because filters are matched
// against it. If it needs a change, each subscriber makes that.
func makeSafe(m *mqttmsg.Message) {
	p := packet.Publish{Topic: m.Topic, Forwarded: m.Properties, Payload: m.Payload}
	p.MakeSafe()
	m.Properties, m.Safe = p.Forwarded, p.Topic == m.Topic
}

// isRepeat records a stored message, and reports whether it was published live before: as a will whose
// sender has died, or as a message with QoS 2 whose publisher has reconnected.
func (s *Server) isRepeat(m *mqttmsg.Message) bool {
	return m.At != 0 && s.arrived.Seen(routing.StoredKey{At: m.At}, sourceOf(m))
}

func sourceOf(m *mqttmsg.Message) routing.StoredSource {
	if m.QoS < 2 {
		return routing.AnySource
	}
	return routing.SourceOf(m.From, m.Topic, 0)
}

// halfSecond in milliseconds. Times are rounded to the nearest second.
const halfSecond = 500

// expiresAt returns Message.Expires for an interval. A message with 0 lives just long enough to
// reach those who are connected.
func expiresAt(now time.Time, seconds uint32) int64 {
	return now.UnixMilli() + max(int64(seconds)*1000, halfSecond)
}

// secondsLeft is the reverse of expiresAt.
func secondsLeft(now time.Time, expires int64) uint32 {
	left := (expires - now.UnixMilli() + halfSecond - 1) / 1000
	return uint32(min(max(left, 0), 1<<32-1))
}
