package bench

import (
	"errors"
	"io"
	"strings"
	"testing"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/mesh/wire"
)

// TestBenchUsage: invalid options are refused before a cluster starts.
func TestBenchUsage(t *testing.T) {
	for args, word := range map[string]string{
		"bench send --pairs 0":                                       "pairs is 0",
		"bench send --size 3":                                        "size is 3",
		"bench send --ack maybe":                                     "--ack",
		"bench send --transport smoke":                               "--transport",
		"bench send --only-json":                                     "--transport ws",
		"bench send --profiles p --addr 127.0.0.1:1":                 "--profiles",
		"bench send --nodes 1":                                       "at least 2",
		"bench send --local --mix":                                   "local mix",
		"bench send --duration 0s":                                   "--duration",
		"bench send --warm=-1s":                                      "--warm",
		"bench send --rate=-5":                                       "rate is -5",
		"bench send --pids 1":                                        "--pids needs --addr",
		"bench send --tokens":                                        "--tokens needs --addr",
		"bench send --addr 127.0.0.1:1":                              "2 nodes",
		"bench send --local --addr nonsense":                         "HOST:PORT",
		"bench send --local --addr ws://127.0.0.1:1":                 "--transport tcp",
		"bench send --local --addr tcp://127.0.0.1:1 --transport ws": "--transport ws",
		"bench idle --tls --addr 127.0.0.1:1":                        "tls:// or wss://",
		"bench group --members 0":                                    "members is 0",
		"bench group --size 3":                                       "size is 3",
		"bench group --rate=-5":                                      "rate is -5",
		"bench login --concurrency 0":                                "--concurrency",
		"bench idle --clients 0":                                     "--clients",
		"bench failover --addr 127.0.0.1:1":                          "only works on its own cluster",
		"bench failover --clients 0":                                 "--clients",
		"bench failover --nodes 2":                                   "at least 3",
		"bench failover --rate 0":                                    "--rate",
		"bench crowd --addr 127.0.0.1:1":                             "only works on its own cluster",
		"bench crowd --clients 1":                                    "--clients",
		"bench crowd --generators 99":                                "--generators",
		"bench crowd --activity 0":                                   "--activity",
		"bench crowd --voters 1":                                     "--voters",
		"bench crowd --nodes 2":                                      "at least 3",
		"bench sned":                                                 "unknown command",
	} {
		code, out, errs := newWorld(t).Run(strings.Fields(args)...)
		if code != kit.ExitError || out != "" || !strings.Contains(errs, word) {
			t.Errorf("%s: exit code %d, %q, %q", args, code, out, errs)
		}
	}
}

// TestBenchReport: a run with errors prints its results and fails. An interrupted run does the
// same.
func TestBenchReport(t *testing.T) {
	good := Result{Name: "imroute-oneway", Pairs: 4, Size: 128, Received: 1234567, Rate: 2345678.9, P50: 12.5, P99: 3400, ServerCPU: 1.25, DurationMS: 5000, Cluster: "own"}
	bad := good
	bad.Lost, bad.Problems = 3, []string{"3 messages were lost"}
	for _, c := range []struct {
		name string
		r    Result
		err  error
		code string // code of the failure; "": none
		out  string
	}{
		{"good", good, nil, "", "2,345,679/s"},
		{"lost", bad, nil, "bench_failed", "1234567"},
		{"interrupted", good, kit.ErrInterrupted, "interrupted", "1234567"},
		{"interrupted before", Result{}, kit.ErrInterrupted, "interrupted", ""},
		{"refused", Result{}, &wire.Error{Code: wire.BadToken, Text: "no"}, "bad_token", ""},
		{"broken", good, errors.New("the sky fell"), "bench", ""},
	} {
		for _, format := range []string{"table", "json"} {
			var out, errs clitest.Buffer
			o := &runOptions{App: newWorld(t).App(&out, &errs, "--output="+format)}
			err := o.report(c.r, c.err)
			code := ""
			if err != nil {
				code = kit.AsFailure(err, "").Code
			}
			if code != c.code {
				t.Errorf("%s: %v", c.name, err)
			}
			want := c.out
			if format == "json" && c.name == "good" {
				want = `"rate_per_s":2345678.9,`
			}
			if !strings.Contains(out.String(), want) || (want == "") != (out.String() == "") {
				t.Errorf("%s as %s: %q", c.name, format, out.String())
			}
		}
	}
	var out clitest.Buffer
	o := &runOptions{App: newWorld(t).App(&out, io.Discard)}
	bad.Idle = &IdleResult{RSSBefore: 20 << 20, RSSAfter: 40 << 20, PerConn: 9 << 10}
	bad.Failover = &FailoverResult{Victim: "n2", WasLeader: true, AllRoutedMS: 4500}
	if err := o.showResult(bad); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"20.0 MiB → 40.0 MiB, 9.0 KiB per connection", "n2, which led", "4.5s", "1.25 s/M", "13µs"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in\n%s", want, out.String())
		}
	}
}

func TestBenchFigures(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 999.4: "999", 1000: "1,000", 1234567: "1,234,567", -4500: "-4,500"} {
		if got := count(v); got != want {
			t.Errorf("count(%g) is %s", v, got)
		}
	}
	if orNever(0) != "never" || orNever(1500) != "1.5s" || cpu(0) != "" {
		t.Error("figures")
	}
}
