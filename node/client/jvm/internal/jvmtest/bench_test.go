//go:build linux

package jvmtest

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"imroute/node/nodetest"
)

// BenchmarkAcknowledged compares one JVM with the Go SDK over WebSocket. Senders and recipients are
// at different nodes, and each message has 128 bytes. Run it with -benchtime 1x.
func BenchmarkAcknowledged(b *testing.B) {
	needsBuild(b)
	cluster := nodetest.Start(b, nodetest.Options{Timings: nodetest.PatientTimings(), Args: []string{"--journal="}})
	from, to := url(cluster.Nodes[0])+"/v1/ws", url(cluster.Nodes[1])+"/v1/ws"
	for _, c := range []struct{ mode, pairs, window string }{{"holder", "100", "1"}, {"clients", "100", "1"}, {"clients", "1", "100"}} {
		b.Run(fmt.Sprintf("%s/pairs=%s/window=%s", c.mode, c.pairs, c.window), func(b *testing.B) {
			var inGo struct {
				Rate float64 `json:"rate_per_s"`
			}
			out := run(b, ".", nodetest.Binary(b), "bench", "send", "--addr", from+","+to, "--transport", "ws",
				"--ack", "client", "--pairs", c.pairs, "--window", c.window, "--output", "json")
			if err := json.Unmarshal([]byte(out[max(0, strings.Index(out, "{")):]), &inGo); err != nil || inGo.Rate == 0 {
				b.Fatalf("%v: %s", err, out)
			}
			out = run(b, ".", "java", "-cp", classPath(b, "client"), "imroute.driver.Bench", c.mode, from, to, c.pairs, c.window, "15", "5")
			rate, err := strconv.ParseFloat(strings.TrimSpace(out), 64)
			if err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(inGo.Rate, "go-msg/s")
			b.ReportMetric(rate, "jvm-msg/s")
			b.ReportMetric(rate/inGo.Rate, "ratio")
		})
	}
}
