package bench

import (
	"fmt"
	"slices"
	"time"

	"imroute/cli/kit"
)

// crowdResult is the part that only "crowd" has. The rate and the quantiles of its Result are those
// of acknowledged live messages before the kill.
type crowdResult struct {
	Nodes      int   `json:"nodes"`
	Generators int   `json:"generators"`
	ConnectMS  int64 `json:"connect_ms"` // time of all first logins

	// Before the kill.
	Steady    crowdTraffic `json:"steady"`
	RSSBefore int64        `json:"rss_before_bytes"` // of an average node, without clients
	RSSAfter  int64        `json:"rss_after_bytes"`
	LoadRSS   int64        `json:"load_rss_bytes"` // of all generators
	NodeCores float64      `json:"server_cores"`   // of all nodes
	LoadCores float64      `json:"load_cores"`
	DiskRate  float64      `json:"disk_bytes_per_s"` // of the node that writes most

	// From the kill until the last client is back.
	Meanwhile   crowdTraffic `json:"meanwhile"`
	Victim      string       `json:"victim"` // empty: the run ended before this part was measured
	WasLeader   bool         `json:"was_leader"`
	Returned    int          `json:"returned"`
	FirstBackMS int64        `json:"first_back_ms"`
	HalfBackMS  int64        `json:"half_back_ms"`
	LastBackMS  int64        `json:"last_back_ms"`  // 0: some clients did not come back
	ReturnRate  float64      `json:"returns_per_s"` // between the first and the last
	BackoffMS   int64        `json:"backoff_ms"`    // limits that rate; 0: as in the SDK

	Checked  int64 `json:"checked"`  // acknowledged messages of the whole run
	Switched int64 `json:"switched"` // sessions that their clients replaced, because a node answered late
}

// crowdTraffic is what the clients of a crowd did in one part of the run.
type crowdTraffic struct {
	Live   crowdRate        `json:"live"`
	Stored crowdRate        `json:"stored"`
	Logins crowdRate        `json:"logins"`
	Failed map[string]int64 `json:"failed,omitempty"` // messages that were not acknowledged, by code
}

// crowdRate describes the successful operations of one kind.
type crowdRate struct {
	Rate float64 `json:"rate_per_s"`
	P50  float64 `json:"p50_us"`
	P99  float64 `json:"p99_us"`
}

func (c crowdRate) String() string {
	if c.Rate == 0 {
		return "none"
	}
	return fmt.Sprintf("%s/s, p50 %s, p99 %s", count(c.Rate), micros(c.P50), micros(c.P99))
}

func histogramOf(times []time.Duration) *Histogram {
	h := new(Histogram)
	for _, d := range times {
		h.Add(d)
	}
	return h
}

func trafficOf(got crowdReport, took time.Duration) crowdTraffic {
	rate := func(times []time.Duration) crowdRate {
		h := histogramOf(times)
		return crowdRate{Rate: float64(len(times)) / took.Seconds(), P50: h.Quantile(.5), P99: h.Quantile(.99)}
	}
	return crowdTraffic{Live: rate(got.Live), Stored: rate(got.Stored), Logins: rate(got.Logins), Failed: got.Failed}
}

func (c *crowdResult) setReturns(killed time.Time, back []time.Time, away int64) {
	c.Returned = len(back)
	if len(back) == 0 {
		return
	}
	slices.SortFunc(back, time.Time.Compare)
	first, last := back[0], back[len(back)-1]
	c.FirstBackMS = first.Sub(killed).Milliseconds()
	if half := (len(back) + int(away)) / 2; half < len(back) {
		c.HalfBackMS = back[half].Sub(killed).Milliseconds()
	}
	if away == 0 {
		c.LastBackMS = last.Sub(killed).Milliseconds()
	}
	if last.After(first) {
		c.ReturnRate = float64(len(back)-1) / last.Sub(first).Seconds()
	}
}

// crowdVerdict adds the outcome of the final check.
func (r *Result) crowdVerdict(got crowdReport) {
	r.crowd.Checked, r.crowd.Switched = got.Checked, got.Switched
	r.Lost, r.Duplicated, r.Damaged = got.Lost, got.Duplicated, got.Damaged
	r.books(" after the acknowledgement")
	if len(got.Faults) > 0 {
		r.problem("%s", joinCodes(got.Faults))
	}
}

func (c *crowdResult) show(f *kit.Table) {
	f.Field("processes", fmt.Sprintf("%d nodes, %s", c.Nodes, kit.Plural(c.Generators, "generator", "generators")))
	f.Field("all connected after", time.Duration(c.ConnectMS)*time.Millisecond)
	c.Steady.show(f, "")
	f.Field("memory of an average node", megabytes(c.RSSBefore)+" → "+megabytes(c.RSSAfter))
	f.Field("memory of the generators", megabytes(c.LoadRSS))
	f.Field("busy cores", fmt.Sprintf("nodes %.2f (%.2f each), generators %.2f", c.NodeCores, c.NodeCores/float64(c.Nodes), c.LoadCores))
	f.Field("disk writes of the busiest node", fmt.Sprintf("%.2f MB/s", c.DiskRate/1e6))
	if c.Victim == "" {
		return
	}
	victim := c.Victim
	if c.WasLeader {
		victim += ", which led"
	}
	f.Field("killed", victim)
	f.Field("its clients back after", fmt.Sprintf("first %s, half %s, last %s",
		orNever(c.FirstBackMS), orNever(c.HalfBackMS), orNever(c.LastBackMS)))
	returned := fmt.Sprintf("%s at %s/s", count(float64(c.Returned)), count(c.ReturnRate))
	if c.BackoffMS > 0 {
		returned += fmt.Sprintf(", spread by --backoff %s", time.Duration(c.BackoffMS)*time.Millisecond)
	}
	f.Field("clients returned", returned)
	c.Meanwhile.show(f, " meanwhile")
	f.Field("slow sessions replaced", count(float64(c.Switched)))
	f.Field("messages checked", count(float64(c.Checked)))
}

func (t crowdTraffic) show(f *kit.Table, when string) {
	f.Field("acknowledged messages"+when, t.Live.String())
	f.Field("stored messages"+when, t.Stored.String())
	f.Field("logins"+when, t.Logins.String())
	if len(t.Failed) > 0 {
		f.Field("not acknowledged"+when, joinCodes(t.Failed))
	}
}
