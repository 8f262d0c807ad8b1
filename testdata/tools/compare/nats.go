package main

import "fmt"

// work is a load that both systems can carry. Its fields are flags of "imctl bench send", or with
// members of "imctl bench group".
type work struct {
	ack                          string // none; owner and client: NATS requests; stored: puts into JetStream
	transport                    string
	pairs, members, size, window int
}

// args returns the arguments of "imctl bench".
func (w work) args() string {
	args := fmt.Sprintf("send --ack %s --pairs %d", w.ack, w.pairs)
	if w.members > 0 {
		args = fmt.Sprint("group --members ", w.members)
	}
	args += fmt.Sprintf(" --transport %s --size %d --window %d", w.transport, w.size, w.window)
	if w.ack == "stored" {
		args += " --mix"
	}
	return args
}

// natsTable compares live messages with NATS. The price of an option is a comparison of imroute with itself.
func natsTable() table {
	return rateTable("nats", func() []rateRow {
		ours, peer := shared(clusterOf(serverCount)), shared(plainNATS)
		withTLS := shared(func(r *rig) (target, error) {
			_, t, err := r.tlsCluster()
			return t, err
		})
		row := func(w work) rateRow {
			return rateRow{benchName(w.args()), benchSide(ours, w.args()), "NATS", natsSide(peer, w)}
		}
		oneWay := work{ack: "none", transport: "tcp", pairs: 100, size: 128, window: 327}
		receipt := row(work{ack: "owner", transport: "tcp", pairs: 100, size: 128, window: 1})
		handled := row(work{ack: "client", transport: "tcp", pairs: 100, size: 128, window: 1})
		return []rateRow{
			row(oneWay),
			row(work{ack: "none", transport: "ws", pairs: 100, size: 128, window: 327}),
			row(work{ack: "none", transport: "tcp", pairs: 100, size: 1024, window: 64}),
			row(work{ack: "none", transport: "ws", members: 1000, size: 128, window: 32}),
			receipt,
			row(work{ack: "owner", transport: "tcp", pairs: 1, size: 128, window: 1}),
			holdersRow(),
			{handled.name, handled.ours, "`--ack owner`", receipt.ours},
			{"`send --tls`", benchSide(withTLS, oneWay.args()), "no TLS", row(oneWay).ours},
		}
	}, natsVersion)
}

// natsSide connects new clients for each turn, as "imctl bench" does.
func natsSide(cluster func(*rig) (target, error), w work) side {
	return func(r *rig) (result, error) {
		t, err := cluster(r)
		if err != nil {
			return result{}, err
		}
		turn := &run{work: w, clients: t.natsClients(w.transport), servers: t.servers}
		defer turn.clients.close()
		if err := turn.prepare(); err != nil {
			return result{}, err
		}
		return turn.measure()
	}
}
