package bench

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"imroute/cli/kit"
)

// Result is the result of a run. Times are in microseconds. CPU time is in seconds per million
// messages or logins, separately for nodes and load generator; it is 0 if it cannot be read. The
// fields up to duration_ms are common to all runs, and to measurements of other systems.
type Result struct {
	Name       string  `json:"name"`
	Pairs      int     `json:"pairs"` // login: parallel logins; idle, failover and crowd: clients
	Size       int     `json:"size"`
	Offered    float64 `json:"offered_per_s"` // messages per second; 0: as fast as possible
	Received   int64   `json:"received"`      // in the measured time
	Lost       int64   `json:"lost"`          // in the whole run
	Rate       float64 `json:"rate_per_s"`
	P50        float64 `json:"p50_us"`
	P99        float64 `json:"p99_us"`
	P999       float64 `json:"p999_us"`
	ServerCPU  float64 `json:"server_cpu_s_per_million"`
	LoadCPU    float64 `json:"load_cpu_s_per_million"`
	DurationMS int64   `json:"duration_ms"`

	Cluster    string `json:"cluster"` // "own" (started for this run) or "given" (--addr)
	Duplicated int64  `json:"duplicated"`
	Disordered int64  `json:"disordered"` // in the whole run: arrived after a later message of the same sender
	Damaged    int64  `json:"damaged"`    // arrived with another content

	Send     *SendResult     `json:"send,omitempty"`
	Idle     *IdleResult     `json:"idle,omitempty"`
	Failover *FailoverResult `json:"failover,omitempty"`

	crowd *crowdResult // showResult adds it to the JSON

	// Problems say, one line each, why the run is not reliable.
	Problems []string `json:"problems,omitempty"`
}

// SendResult is the part that only "send" has.
type SendResult struct {
	Ack       string `json:"ack"`
	Placement string `json:"placement"` // across, local or mix
	Spread    bool   `json:"spread"`
	Transport string `json:"transport"`
	Window    int    `json:"window"` // most messages in flight per recipient

	// Latency since a message was passed to the SDK. It differs from p50_us and p99_us only at a
	// fixed rate, by the delay of the generator. Generators that stamp messages while sending
	// report this value.
	SentP50 float64 `json:"sent_p50_us"`
	SentP99 float64 `json:"sent_p99_us"`
}

// IdleResult is the part that only "idle" has.
type IdleResult struct {
	RSSBefore  int64 `json:"rss_before_bytes"` // of the node that holds the connections
	RSSAfter   int64 `json:"rss_after_bytes"`
	PerConn    int64 `json:"rss_per_connection_bytes"`
	LoadRSS    int64 `json:"load_rss_bytes"`      // of the load generator
	ConnectMS  int64 `json:"connect_ms"`          // time of all logins
	NodesCPUMS int64 `json:"server_cpu_ms_per_s"` // of all nodes, while idle
	LoadCPUMS  int64 `json:"load_cpu_ms_per_s"`   // of the load generator, while idle
}

// FailoverResult is the part that only "failover" has. The quantiles of its Result are the times
// from the kill until each client was back.
type FailoverResult struct {
	Victim       string  `json:"victim"`
	WasLeader    bool    `json:"was_leader"`
	AllRoutedMS  int64   `json:"all_routed_ms"` // 0: some clients did not come back
	BeforeP50    float64 `json:"others_before_p50_us"`
	BeforeP99    float64 `json:"others_before_p99_us"`
	MeanwhileP50 float64 `json:"others_meanwhile_p50_us"`
	MeanwhileP99 float64 `json:"others_meanwhile_p99_us"`
	OthersLost   int64   `json:"others_lost"`
}

func (r *Result) problem(format string, args ...any) {
	r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
}

// count adds a problem if n is more than 0.
func (r *Result) count(n int64, one, many, why string) {
	if n > 0 {
		r.problem("%s%s", kit.Plural(int(n), one, many), why)
	}
}

// books adds a problem for each kind of missing or wrong message.
func (r *Result) books(why string) {
	r.count(r.Lost, "message was lost", "messages were lost", why)
	r.count(r.Duplicated, "message arrived twice", "messages arrived twice", "")
	r.count(r.Disordered, "message arrived after a later one of its sender", "messages arrived after later ones of their senders", "")
	r.count(r.Damaged, "message arrived damaged", "messages arrived damaged", "")
}

// quantiles sets the three quantiles.
func (r *Result) quantiles(h *Histogram) {
	r.P50, r.P99, r.P999 = h.Quantile(.5), h.Quantile(.99), h.Quantile(.999)
}

// over sets the figures per second and per million.
func (r *Result) over(count int64, u usage) {
	r.Received, r.DurationMS = count, u.took.Milliseconds()
	if u.took > 0 {
		r.Rate = float64(count) / u.took.Seconds()
	}
	if count > 0 {
		millions := float64(count) / 1e6
		r.ServerCPU, r.LoadCPU = u.servers.Seconds()/millions, u.self.Seconds()/millions
	}
}

// usage is the CPU time of an interval.
type usage struct{ took, servers, self time.Duration }

// startUsage begins an interval, and the function that it returns ends it.
func startUsage(pids []int) func() usage {
	at, servers, self := time.Now(), cpuOf(pids), selfCPU()
	return func() usage {
		return usage{time.Since(at), max(cpuOf(pids)-servers, 0), max(selfCPU()-self, 0)}
	}
}

// joinCodes lists codes with their counts.
func joinCodes(by map[string]int64) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(by)) {
		parts = append(parts, fmt.Sprintf("%d %s", by[name], name))
	}
	return strings.Join(parts, ", ")
}
