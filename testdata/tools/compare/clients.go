package main

import (
	"flag"
	"fmt"
)

var crowd = flag.Int("clients", 5000, "clients in the rows on failover and on memory with TLS")

// clientsResult has the names of "imctl bench --output json".
type clientsResult struct {
	Rate float64 `json:"rate_per_s"`
	Idle struct {
		PerConnection float64 `json:"rss_per_connection_bytes"`
	} `json:"idle"`
	Failover struct {
		AllRoutedMS  float64 `json:"all_routed_ms"`
		MeanwhileP99 float64 `json:"others_meanwhile_p99_us"`
	} `json:"failover"`
}

// clientsTable has a new cluster for each turn, because memory that a node has used before would hide a connection's.
func clientsTable() table {
	run := func(args string) (r clientsResult, err error) {
		err = bench(*imctl, args, &r)
		return r, err
	}
	logins := func(int) (float64, error) {
		r, err := run("login --warm 500ms --duration 1s")
		return r.Rate, err
	}
	failoverArgs := fmt.Sprint("failover --clients ", *crowd)
	memory := func(clients int, flags string) costRow {
		args := fmt.Sprint("idle --clients ", clients) + flags
		return costRow{name: benchName(args) + ": memory of a connection", unit: "KiB", work: func(int) (float64, error) {
			r, err := run(args)
			return r.Idle.PerConnection / 1024, err
		}}
	}
	failover := twoProbes(func() ([2]float64, error) {
		r, err := run(failoverArgs)
		return [2]float64{r.Failover.AllRoutedMS / 1000, r.Failover.MeanwhileP99 / 1000}, err
	})
	return costTable("clients", scene{rows: []costRow{
		{name: "`login`: logins, each with its logout", unit: "per second", work: logins},
		memory(*idleClients, ""),
		memory(*crowd, " --transport ws --tls"), // fewer, because their logins are slow
		{name: benchName(failoverArgs) + ": until all clients of the killed node are reachable again", unit: "s", work: failover[0]},
		{name: "meanwhile, the p99 latency of other clients' messages", unit: "ms", work: failover[1]},
	}})
}
