package main

import (
	"strings"
	"time"
)

// jobsTable compares the ids of a kind with Sync with a work queue of JetStream.
func jobsTable() table {
	return withLongTurns(rateTable("jobs", func() []rateRow {
		program := shared(func(r *rig) (string, error) { return r.program("jobs") })
		ours := shared(func(r *rig) (g gateway, err error) {
			g.system = "imroute"
			if g.servers, err = g.add(r, program, serverCount, "-meshes", strings.Join(freeMeshes(), ",")); err == nil {
				time.Sleep(votesWait) // the store then begins with three replicas
			}
			return g, err
		})
		peer := shared(func(r *rig) (gateway, error) {
			t, err := jetStreamNATS(r)
			g := gateway{system: "nats", servers: t.servers}
			if err == nil {
				g.clients, err = g.add(r, program, serverCount, "-nats", strings.Join(t.tcp, ","))
			}
			return g, err
		})
		load := amongAll(gatewayLoad{Callers: 256})
		return []rateRow{{"stored jobs, done, 256 senders", gatewaySide(ours, "jobs", load), "JetStream", gatewaySide(peer, "jobs", load)}}
	}, natsVersion))
}
