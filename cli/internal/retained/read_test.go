package retained

import (
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"imroute/testdata/kit/wait"
)

// fakeBroker serves one client. It sends what answer returns for each packet.
func fakeBroker(t *testing.T, answer func(packets.Packet) []packets.Packet) Broker {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		for p, err := packets.ReadPacket(conn); err == nil; p, err = packets.ReadPacket(conn) {
			for _, reply := range answer(p.Content) {
				_, _ = reply.WriteTo(conn) // the next read fails too
			}
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		serving.Wait()
	})
	return Broker{Addr: l.Addr().String(), Patience: wait.Patience}
}

func message(topic, payload string, retain bool) *packets.Publish {
	return &packets.Publish{Topic: topic, Payload: []byte(payload), Retain: retain, Properties: &packets.Properties{}}
}

// TestReadEndsAtABusyBroker: live messages never stop, and one retained message comes after the first ping.
func TestReadEndsAtABusyBroker(t *testing.T) {
	late := []packets.Packet{message("a", "late", true)}
	b := fakeBroker(t, func(p packets.Packet) (replies []packets.Packet) {
		switch p.(type) {
		case *packets.Connect:
			return []packets.Packet{&packets.Connack{}}
		case *packets.Subscribe:
			return []packets.Packet{
				&packets.Suback{PacketID: 1, Reasons: []byte{0, 2}},
				message(countTopic, "7", true), message("$SYS/broker/version", "1", true), message("b", "early", true),
			}
		case *packets.Pingreq:
			replies, late = append(late, message("live", "x", false), &packets.Pingresp{}), nil
		}
		return replies
	})
	got, err := Read(t.Context(), b, []string{"#"})
	if err != nil || len(got.Messages) != 2 || got.Messages[0].Topic != "a" || got.Messages[1].Topic != "b" || got.Counted != 5 {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestReadNamesRefusals(t *testing.T) {
	for want, replies := range map[string][]packets.Packet{
		"wrong user name or password":     {&packets.Connack{ReasonCode: 0x86}},
		`"#" was refused: not authorized`: {&packets.Connack{}, &packets.Suback{PacketID: 1, Reasons: []byte{0, 0x87}}},
		"closed the connection":           {&packets.Connack{}, &packets.Disconnect{ReasonCode: 0x8B}},
		"no answer in MQTT 5":             nil,
	} {
		b := fakeBroker(t, func(packets.Packet) []packets.Packet { return replies })
		if replies == nil {
			b.Patience = 50 * time.Millisecond
		}
		if _, err := Read(t.Context(), b, []string{"#"}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
