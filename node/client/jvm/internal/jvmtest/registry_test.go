//go:build linux

package jvmtest

import (
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/ports"
)

// countingWriter counts the bytes that an instance sends to its node.
type countingWriter struct{ bytes atomic.Int64 }

func (c *countingWriter) Write(p []byte) (int, error) {
	c.bytes.Add(int64(len(p)))
	return len(p), nil
}

// relay returns an address that leads to a node. Its connections last until one end closes.
func relay(b *testing.B, to string, sent io.Writer) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	var copies sync.WaitGroup
	b.Cleanup(func() {
		listener.Close()
		copies.Wait()
	})
	forward := func(to net.Conn, from io.Reader) {
		defer to.Close()
		_, _ = io.Copy(to, from) // an error only ends the connection
	}
	copies.Go(func() {
		for {
			app, err := listener.Accept()
			if err != nil {
				return
			}
			node, err := net.Dial("tcp", to)
			if err != nil {
				app.Close()
				continue
			}
			copies.Go(func() { forward(node, io.TeeReader(app, sent)) })
			copies.Go(func() { forward(app, node) })
		}
	})
	return listener.Addr().String()
}

// BenchmarkStompRegistry measures what a session that connects, subscribes and leaves costs its instance and another
// one, and what an idle instance sends. Three instances share their registry. Run it with -benchtime 1x.
func BenchmarkStompRegistry(b *testing.B) {
	needsBuild(b)
	const visits, warmUp, rounds, idle = 300, 10, 5, 20 * time.Second
	cluster, keyFile := startCluster(b, 1, faults.PatientTimings())
	var sent countingWriter
	var apps []*instance
	node := cluster.Nodes[0].ClientWS
	for _, addr := range []string{relay(b, node, &sent), node, node} {
		apps = append(apps, startAppAt(b, ports.Free(b), java("-Xmx3g", "-cp", classPath(b, "example"), "imroute.stomp.StompApp",
			"--imroute.stomp.enabled=true", "--server.tomcat.max-connections=20000",
			"--spring.application.name=shop", "--management.endpoints.web.exposure.include=metrics"), keyFile, "ws://"+addr))
	}
	own, other := apps[0], apps[1]
	own.awaitMeter(b, "stomp.peers", 2)

	open := 0
	visit := func() (ownMillis, otherMillis, bytes float64) {
		ownMillis, otherMillis, bytes = own.cpuMillis(b), other.cpuMillis(b), float64(sent.bytes.Load())
		for range visits {
			_ = subscribe(b, own, "visitor").Close(websocket.StatusNormalClosure, "") // the count below shows that it has left
		}
		other.await(b, "/users", fmt.Sprintf("[%d]", open))
		return (own.cpuMillis(b) - ownMillis) / visits, (other.cpuMillis(b) - otherMillis) / visits, (float64(sent.bytes.Load()) - bytes) / visits
	}
	for _, sessions := range []int{1000, 10_000} {
		for ; open < sessions; open++ {
			subscribe(b, own, fmt.Sprint("u", open))
		}
		figures := map[string][]float64{}
		for range warmUp + rounds {
			ownMillis, otherMillis, bytes := visit()
			for unit, value := range map[string]float64{"own-cpu-ms": ownMillis, "other-cpu-ms": otherMillis, "B": bytes} {
				figures[unit] = append(figures[unit], value)
			}
		}
		for unit, all := range figures {
			b.ReportMetric(slices.Sorted(slices.Values(all[warmUp:]))[rounds/2], fmt.Sprintf("%s/visit-at-%d", unit, sessions))
		}
		before := sent.bytes.Load()
		time.Sleep(idle)
		b.ReportMetric(float64(sent.bytes.Load()-before)/idle.Seconds(), fmt.Sprintf("idle-B/s-at-%d", sessions))
	}
}
