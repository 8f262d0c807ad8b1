//go:build linux

package darttest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"imroute/node/client"
)

// BenchmarkFirstSync lets a new device catch up with 1,000 conversations of one message each: in
// turns with compiled Dart and with JavaScript in Node.js, each in a new process. It reports medians.
func BenchmarkFirstSync(b *testing.B) {
	const conversations = 1000
	needs(b, "node")
	n := startNode(b)
	writer, err := client.Dial(b.Context(), client.Config{Addrs: []string{n.ClientTCP}, Client: "ann/writer"})
	if err != nil {
		b.Fatal(err)
	}
	var sending errgroup.Group
	sending.SetLimit(64)
	for i := range conversations {
		sending.Go(func() error {
			_, err := writer.SendTo(b.Context(), client.ToClient(fmt.Sprint("user", i)), []byte(strings.Repeat("x", 128)), client.KeepOnce(""))
			return err
		})
	}
	if err := sending.Wait(); err != nil {
		b.Fatal(err)
	}
	if err := writer.Close(b.Context()); err != nil {
		b.Fatal(err)
	}
	measure := func(command ...string) float64 {
		out := run(b, ".", append(command, url(n), "ann/new", strconv.Itoa(conversations))...)
		millis, err := strconv.ParseFloat(strings.TrimSpace(out), 64)
		if err != nil {
			b.Fatal(err)
		}
		return millis
	}
	program := compile(b, "exe", "test/first_sync.dart")
	var inDart, inJS []float64
	for b.Loop() {
		inDart = append(inDart, measure(program))
		inJS = append(inJS, measure(jsCommand(root+"/node/internal/test/e2e/webtest/testdata/first_sync.mjs")...))
	}
	median := func(times []float64) float64 { return slices.Sorted(slices.Values(times))[len(times)/2] }
	b.ReportMetric(median(inDart), "dart-ms")
	b.ReportMetric(median(inJS), "js-ms")
	b.ReportMetric(median(inDart)/median(inJS), "ratio")
}
