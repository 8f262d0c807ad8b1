package metrics

import (
	"errors"
	"io"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm/raftgroup"
)

func scrape(t *testing.T, m *Metrics) string {
	t.Helper()
	w := httptest.NewRecorder()
	m.Handler(slog.New(slog.DiscardHandler)).ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	b, err := io.ReadAll(w.Result().Body)
	if err != nil || w.Code != 200 {
		t.Fatalf("%d %v", w.Code, err)
	}
	return string(b)
}

func TestScrape(t *testing.T) {
	var sends wire.CodeCounts
	sends.Add(wire.Delivered)
	sends.Add(wire.Delivered)
	sends.Add(wire.Offline)
	sends.Add(9999) // a newer peer's code
	term := 7.0
	m := New(func(v *Values) {
		Histogram(v, "imroute_fsync_seconds", "Writes.", raftgroup.Histogram{
			Bounds: []time.Duration{time.Millisecond, 10 * time.Millisecond}, Counts: []uint64{0, 1, 1}, Sum: 103 * time.Millisecond,
		})
		Gauge(v, "imroute_sessions", "Sessions.", 12)
		Gauge(v, "imroute_raft_term", "Term.", term)
		CounterBy(v, "imroute_sends_total", "Sends.", "result", sends.Read())
		GaugeBy(v, "imroute_lane_queue_bytes", "Queued.", "peer", map[string]int{"n2": 5, "n\"3\n": 6})
	})
	if err := m.Register(); err != nil {
		t.Fatal(err)
	}
	term = 8 // the value is read at each request, not at Register
	got := scrape(t, m)
	for _, want := range []string{
		"imroute_sessions 12\n",
		`imroute_sends_total{result="delivered"} 2` + "\n",
		`imroute_sends_total{result="offline"} 1` + "\n",
		`imroute_sends_total{result="unknown"} 1` + "\n",
		`imroute_lane_queue_bytes{peer="n2"} 5` + "\n",
		`imroute_lane_queue_bytes{peer="n\"3\n"} 6` + "\n",
		"imroute_raft_term 8\n",
		"imroute_fsync_seconds_count 2\n",
		`imroute_fsync_seconds_bucket{le="0.01"} 1` + "\n",
		"# TYPE imroute_sends_total counter\n",
		"# TYPE imroute_sessions gauge\n",
		"go_goroutines ",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}

// Nodes of one process do not share values.
func TestTwoNodes(t *testing.T) {
	routes := func(n int) *Metrics { return New(func(v *Values) { Gauge(v, "imroute_routes", "Routes.", n) }) }
	a, b := routes(0), routes(1)
	if err := errors.Join(a.Register(), b.Register()); err != nil {
		t.Fatal(err)
	}
	if got := scrape(t, b); !strings.Contains(got, "imroute_routes 1\n") {
		t.Error(got)
	}
}
