package mqttclienttest

import (
	"fmt"
	"io"
	"net"
	"runtime"
	"testing"

	"imroute/node/internal/mqtt/packet"
)

// BenchmarkIdle reports the memory of a connection that waits, with heap and stack. The clients'
// sockets are in the same process, and count too.
func BenchmarkIdle(b *testing.B) {
	for _, filters := range []int{0, 1} {
		b.Run(fmt.Sprint("subscriptions=", filters), func(b *testing.B) {
			c := start(b, 1, nil)
			before := memory()
			const clients = 3000
			for i := range clients {
				idle(b, c.nodes[0].MQTTAddr(), fmt.Sprint("device-", i), filters > 0)
			}
			b.ReportMetric(float64(memory()-before)/clients, "B/connection")
		})
	}
}

func memory() uint64 {
	for range 4 { // each collection halves a stack
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc + m.StackInuse
}

// idle connects a client that has no buffer.
func idle(b *testing.B, addr, id string, subscribe bool) net.Conn {
	conn := must(net.Dial("tcp", addr))(b)
	b.Cleanup(func() { _ = conn.Close() })
	exchange := func(p packet.Packet, answer int) {
		must(conn.Write(p.Append(nil, packet.V311)))(b)
		must(io.ReadFull(conn, make([]byte, answer)))(b)
	}
	exchange(&packet.Connect{Version: packet.V311, ClientID: id, CleanStart: true, KeepAlive: 600}, 4)
	if subscribe {
		exchange(&packet.Subscribe{PacketID: 1, Subscriptions: []packet.Subscription{{Filter: "devices/" + id}}}, 5)
	}
	return conn
}

// BenchmarkPublish sends messages with QoS 0 from one client to another of the same node.
func BenchmarkPublish(b *testing.B) {
	addr := start(b, 1, nil).nodes[0].MQTTAddr()
	from, to := idle(b, addr, "from", false), idle(b, addr, "to", true)
	const together = 100
	var batch []byte
	for range together {
		batch = (&packet.Publish{Topic: "devices/to", Payload: make([]byte, 100)}).Append(batch, packet.V311)
	}
	received := make([]byte, len(batch))
	b.ReportAllocs()
	b.ResetTimer()
	for i := 0; i < b.N; i += together {
		must(from.Write(batch))(b)
		must(io.ReadFull(to, received))(b)
	}
}
