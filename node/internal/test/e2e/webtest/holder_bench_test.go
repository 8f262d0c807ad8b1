package webtest_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"imroute/node/internal/test/faults"
	"imroute/node/internal/test/kit/release"
)

// BenchmarkHold holds 20,000 ids with tokens in Node.js, in turns with the last release's holder, at one node.
func BenchmarkHold(b *testing.B) {
	keys := filepath.Join(b.TempDir(), "keys.json")
	if err := os.WriteFile(keys, fmt.Appendf(nil, `[{"alg":"HS256","key":%q}]`, holderSecret), 0o600); err != nil {
		b.Fatal(err)
	}
	addr := faults.Start(b, faults.Options{Nodes: 1, Args: []string{"--dev=false", "--client-keys", keys}}).Nodes[0].ClientWS
	released := filepath.Join(release.Source(b, release.Last), "node/web")
	var then, now holdCost
	for b.Loop() {
		then.measure(b, released, addr)
		now.measure(b, sdkFolder, addr)
	}
	b.ReportMetric(now.Millis/float64(b.N), "ms")
	b.ReportMetric(then.Millis/now.Millis, "times-as-fast")
	b.ReportMetric(then.CPUMillis/now.CPUMillis, "times-less-cpu")
	b.ReportMetric(now.Bytes/float64(b.N), "B/id")
	b.ReportMetric(then.Bytes/float64(b.N), "B/id-released")
}

// holdCost has the sums of what testdata/holder_bench.mjs prints.
type holdCost struct{ Millis, CPUMillis, Bytes float64 }

func (sum *holdCost) measure(b *testing.B, sdk, addr string) {
	cmd := exec.CommandContext(b.Context(), "node", "--no-warnings", "--expose-gc", "testdata/holder_bench.mjs",
		filepath.Join(sdk, "holder/index.js"), "../../../../../testdata/tools/jslint/node_modules/ws/wrapper.mjs", addr, holderSecret, "20000")
	cmd.Stderr = b.Output()
	var run holdCost
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &run)
	}
	if err != nil {
		b.Fatal(err)
	}
	sum.Millis += run.Millis
	sum.CPUMillis += run.CPUMillis
	sum.Bytes += run.Bytes
}
