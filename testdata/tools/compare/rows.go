package main

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
)

// work is a load that both systems can carry. Its fields are flags of "imctl bench send", or with
// members of "imctl bench group".
type work struct {
	ack                                string // none; owner and client: NATS requests; stored: puts into JetStream
	transport                          string
	onlyJSON                           bool
	pairs, members, size, window, rate int
	set                                string // see row
}

var works = []work{
	{ack: "owner", transport: "tcp", pairs: 100, size: 128, window: 1, set: setLone},
	{ack: "none", transport: "ws", pairs: 100, size: 128, window: 327, set: setLone},
	{ack: "none", transport: "ws", onlyJSON: true, pairs: 100, size: 128, window: 327},
	{ack: "client", transport: "ws", pairs: 100, size: 128, window: 1},
	{ack: "none", transport: "ws", members: 1000, size: 128, window: 32, set: setLone},
	{ack: "none", transport: "ws", onlyJSON: true, members: 1000, size: 128, window: 32},
	{ack: "none", transport: "tcp", pairs: 100, size: 128, window: 327},
	{ack: "client", transport: "tcp", pairs: 100, size: 128, window: 1},
	{ack: "client", transport: "tcp", pairs: 1, size: 128, window: 1, set: setLone},
	{ack: "none", transport: "tcp", pairs: 100, size: 1024, window: 64},
	{ack: "none", transport: "tcp", pairs: 20, size: 16384, window: 32},
	{ack: "none", transport: "tcp", pairs: 100, size: 128, window: 327, rate: 20_000, set: setLone},
	{ack: "stored", transport: "tcp", pairs: 256, size: 700, window: 1, set: setLone},
}

const onlyJSONFlag = " --only-json"

// args returns the arguments of "imctl bench".
func (w work) args() string {
	args := fmt.Sprintf("send --ack %s --pairs %d", w.ack, w.pairs)
	if w.members > 0 {
		args = fmt.Sprint("group --members ", w.members)
	}
	args += fmt.Sprintf(" --transport %s --size %d --window %d", w.transport, w.size, w.window)
	if w.onlyJSON {
		args += onlyJSONFlag
	}
	if w.rate > 0 {
		args += fmt.Sprint(" --rate ", w.rate)
	}
	if w.ack == "stored" {
		args += " --mix --warm 1.5s" // the first message founds the store
	}
	return args
}

// side measures one turn.
type side func() (result, error)

// row is one line of the comparison.
type row struct {
	name, peerName string
	set            string // a set that it belongs to beside setPeers; may be empty
	args           string // of "imctl bench"; empty if a turn needs more than that command
	ours, peer     side
	prepare        func() (stop func(), err error) // starts what all turns share; may be nil
}

func (r row) in(set string) row {
	r.set = set
	return r
}

// benchSide measures on a new cluster.
func benchSide(binary, args string) side {
	return func() (result, error) { return bench(binary, args) }
}

// usualFlags are defaults of "imctl bench send" and "imctl bench group".
var usualFlags = regexp.MustCompile(` --(ack none|pairs 100|transport tcp|size 128|window 327)\b`)

// benchName is the name of a load in a table.
func benchName(args string) string { return "`" + usualFlags.ReplaceAllString(args, "") + "`" }

func benchRow(args, peerName string, peer side) row {
	return row{name: benchName(args), args: args, peerName: peerName, ours: benchSide(*imctl, args), peer: peer}
}

// natsRows compare with NATS, then imroute with itself under another load.
func natsRows() (rows []row) {
	for _, w := range works {
		rows = append(rows, benchRow(w.args(), "NATS", func() (result, error) { return measureNATS(w) }).in(w.set))
	}
	return append(rows, holdersRow(), besideStoreRow(), membersRow(""), membersRow(" --keep"))
}

// membersRow compares the deliveries per second of two sizes of a group. At 1 ×, ten times the
// members cost ten times as much.
func membersRow(flags string) row {
	args := func(members int) string { return fmt.Sprintf("group --members %d --transport ws%s", members, flags) }
	return benchRow(args(10_000), "1,000 members", benchSide(*imctl, args(1000)))
}

// releaseRows have the loads whose flags the release knows. A release without --only-json speaks
// nothing else.
func releaseRows() (rows []row) {
	knows := func(args string) bool {
		return args != "" && exec.Command(*release, strings.Fields("bench "+args+" --help")...).Run() == nil
	}
	for _, r := range append(natsRows(), mqttRows()...) {
		args := r.args
		if !knows(args) {
			args = strings.Replace(args, onlyJSONFlag, "", 1)
		}
		if knows(args) {
			rows = append(rows, benchRow(r.args, "the release", benchSide(*release, args)).in(r.set))
		}
	}
	return rows
}
