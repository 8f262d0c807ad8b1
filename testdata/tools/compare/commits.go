package main

import (
	"slices"
	"strings"
	"time"
)

// commitsTable compares counters that commit in the cluster with the same counters in PostgreSQL.
func commitsTable() table {
	return rateTable("commits", func() []rateRow {
		program := shared(func(r *rig) (string, error) { return r.program("counters") })
		side := func(s store) side {
			start := shared(func(r *rig) (gateway, error) { return r.counters(program, s) })
			return gatewaySide(start, "commits", amongAll(gatewayLoad{Callers: 256}))
		}
		return []rateRow{{"`Request` with `Commit`, 256 callers", side(builtIn), "counters in PostgreSQL", side(postgreSQL)}}
	})
}

// counters starts three instances of the program in the folder counters.
func (r *rig) counters(program func(*rig) (string, error), s store) (g gateway, err error) {
	flags := []string{"-meshes", strings.Join(freeMeshes(), ",")}
	if g.system = "imroute"; s == postgreSQL {
		url, err := r.postgres()
		if err != nil {
			return g, err
		}
		g.system, g.servers, flags = "postgres", slices.Clone(r.servers), append(flags, "-database", url)
	}
	instances, err := g.add(r, program, serverCount, flags...)
	if err != nil {
		return g, err
	}
	g.servers = append(g.servers, instances...)
	time.Sleep(votesWait) // the store then begins with three replicas
	return g, nil
}
