package main

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
)

// clientsResult has the names of "imctl bench --output json". Its latencies are in microseconds.
type clientsResult struct {
	Rate float64 `json:"rate_per_s"`
	P50  float64 `json:"p50_us"`
	P99  float64 `json:"p99_us"`
	Idle *struct {
		Before        int64   `json:"rss_before_bytes"`
		PerConnection float64 `json:"rss_per_connection_bytes"`
		Millicores    int64   `json:"server_cpu_ms_per_s"`
	} `json:"idle"`
	Failover *struct {
		AllRoutedMS  float64 `json:"all_routed_ms"`
		BeforeP99    float64 `json:"others_before_p99_us"`
		MeanwhileP99 float64 `json:"others_meanwhile_p99_us"`
	} `json:"failover"`
}

// measureClients prints the table of logins, idle connections and failover, which have no peer.
func measureClients(out io.Writer, wanted selection) error {
	crowd := fmt.Sprint(" --clients ", *idleClients)
	loads := slices.DeleteFunc([]string{
		"login", "idle" + crowd, "idle" + crowd + " --transport ws", "idle" + crowd + " --transport ws --tls", "failover" + crowd,
	}, func(args string) bool { return !wanted(args, "clients") })
	if len(loads) == 0 {
		return nil
	}
	fmt.Fprint(out, "\nEach row is a single run.\n\n")
	printRow := startTable(out, "`imctl bench`", "per second", "p50", "p99", "also measured")
	for _, args := range loads {
		var r clientsResult
		printed, err := output(*imctl, strings.Fields("bench "+args+" --output json")...)
		if err == nil {
			err = json.Unmarshal(printed, &r)
		}
		if err != nil {
			return fmt.Errorf("imctl bench %s: %w", args, err)
		}
		printRow("`"+args+"`", number(r.Rate), number(r.P50/1000)+" ms", number(r.P99/1000)+" ms", r.details(args))
	}
	return nil
}

// details leaves out the processor time of idle WebSocket clients, because the table of idle servers has a median.
func (r clientsResult) details(args string) string {
	switch {
	case r.Idle != nil:
		memory := fmt.Sprintf("%.1f KiB per connection on top of %d MiB", r.Idle.PerConnection/1024, r.Idle.Before>>20)
		if strings.Contains(args, "--transport ws") {
			return memory
		}
		return fmt.Sprintf("%s; idle nodes use %d ms of CPU per second", memory, r.Idle.Millicores)
	case r.Failover != nil:
		return fmt.Sprintf("all routed again after %.1f s; the p99 of other clients' messages goes from %s ms to %s ms meanwhile",
			r.Failover.AllRoutedMS/1000, number(r.Failover.BeforeP99/1000), number(r.Failover.MeanwhileP99/1000))
	}
	return ""
}
