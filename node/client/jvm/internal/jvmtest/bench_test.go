//go:build linux

package jvmtest

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"imroute/node/internal/test/faults"
)

// BenchmarkAcknowledged compares one JVM, which speaks JSON, with the Go SDK in both forms of WebSocket.
// Senders and recipients are at different nodes, and each message has 128 bytes. Run it with -benchtime 1x.
func BenchmarkAcknowledged(b *testing.B) {
	needsBuild(b)
	cluster := faults.Start(b, faults.Options{Timings: faults.PatientTimings(), Args: []string{"--journal="}})
	from, to := url(cluster.Nodes[0])+"/v1/ws", url(cluster.Nodes[1])+"/v1/ws"
	for _, c := range []struct{ mode, pairs, window string }{{"holder", "100", "1"}, {"clients", "100", "1"}, {"clients", "1", "100"}} {
		b.Run(fmt.Sprintf("%s/pairs=%s/window=%s", c.mode, c.pairs, c.window), func(b *testing.B) {
			send := []string{"--addr", from + "," + to, "--pairs", c.pairs, "--window", c.window}
			asJSON, asBinary := rateInGo(b, append(send, "--only-json")...), rateInGo(b, send...)
			out := run(b, ".", "java", "-cp", classPath(b, "client"), "imroute.driver.Bench", c.mode, from, to, c.pairs, c.window, "15", "5")
			rate, err := strconv.ParseFloat(strings.TrimSpace(out), 64)
			if err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(asJSON, "go-json-msg/s")
			b.ReportMetric(asBinary, "go-binary-msg/s")
			b.ReportMetric(rate, "jvm-msg/s")
			b.ReportMetric(rate/asJSON, "jvm/go-json")
			b.ReportMetric(rate/asBinary, "jvm/go-binary")
		})
	}
}

func rateInGo(b *testing.B, args ...string) float64 {
	b.Helper()
	var result struct {
		Rate float64 `json:"rate_per_s"`
	}
	command := []string{faults.Binary(b), "bench", "send", "--transport", "ws", "--ack", "client", "--output", "json"}
	out := run(b, ".", append(command, args...)...)
	if err := json.Unmarshal([]byte(out[max(0, strings.Index(out, "{")):]), &result); err != nil || result.Rate == 0 {
		b.Fatalf("%v: %s", err, out)
	}
	return result.Rate
}
