package faults

import (
	"testing"
	"time"

	"imroute/testdata/kit/pgrig"
)

// mqttFaults are faults of nodes and of the database while MQTT clients work.
func mqttFaults() (all []Fault) {
	inDatabase := func(f Fault) Fault {
		f.Name = "in PostgreSQL, " + f.Name
		return withOptions(f, Options{prepare: (*Cluster).addDatabase}, pgrig.Missing)
	}
	for _, f := range []Fault{
		one("kill -9 the writer", (*Cluster).Writer, servedLeader, fromStart((*Node).Kill), (*Node).comeBack),
		one("kill -9 the writer, restarted at once", (*Cluster).Writer, servedLeader, fromStart((*Node).Restart), nil),
		one("kill -9 another node", (*Cluster).reader, servedLeader, fromStart((*Node).Kill), (*Node).comeBack),
		one("kill -9 the leader", (*Cluster).Leader, servedLeader, fromStart((*Node).Kill), (*Node).comeBack),
		killed("kill -9 all nodes, start them", 3),
		one("stop the writer in order, start it again", (*Cluster).Writer, servedLeader, fromStart(stopAndStart), nil),
		one("SIGSTOP the writer, 3 × lease", (*Cluster).Writer, nil, fromEnd(paused(3)), nil),
		network("the writer cut off", 1.5, func(t testing.TB, c *Cluster) { c.Net.Isolate(c.Writer(t).Index) }),
		one("the writer killed, wiped, joins under its old name", (*Cluster).Writer, servedLeader, fromStart((*Node).Kill), rejoinWiped),
		inDatabase(one("kill -9 the writer", (*Cluster).Writer, servedLeader, fromStart((*Node).Kill), (*Node).comeBack)),
		inDatabase(one("kill -9 another node", (*Cluster).reader, servedLeader, fromStart((*Node).Kill), (*Node).comeBack)),
		inDatabase(Fault{Name: "the primary crashes", Do: primaryCrashes, Bound: resumed}),
	} {
		f.Name, f.Options.MQTT = "MQTT: "+f.Name, true
		f.Load = LoadOptions{
			MQTT: true, values: true, hoarder: true, club: true, Writers: 1, Clients: 4, Pause: 40 * time.Millisecond,
		}
		all = append(all, f)
	}
	return all
}
