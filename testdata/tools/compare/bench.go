package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
)

// target is a running cluster that "imctl bench" can load.
type target struct {
	tcp, ws, mqtt []string  // the addresses of each server
	ca            string    // the certificate's file, if clients use TLS
	pids          processes // in the order of the addresses
	servers       processes // these, and their database
}

// targetOf takes the rig that has started only these nodes and their database.
func targetOf(r *rig, nodes []node) target {
	t := target{servers: r.servers}
	for _, n := range nodes {
		t.tcp, t.ws, t.mqtt, t.pids = append(t.tcp, n.tcp), append(t.ws, n.ws), append(t.mqtt, n.mqtt), append(t.pids, n.pid)
	}
	return t
}

func clusterOf(size int) func(*rig) (target, error) {
	return func(r *rig) (target, error) {
		nodes, err := r.cluster(size, 0)
		return targetOf(r, nodes), err
	}
}

// tlsCluster starts three nodes whose clients use TLS.
func (r *rig) tlsCluster(flags ...string) ([]node, target, error) {
	dir, err := r.folder()
	if err != nil {
		return nil, target{}, err
	}
	certificate := filepath.Join(dir, "node")
	if err := writeCertificate(certificate); err != nil {
		return nil, target{}, err
	}
	nodes, err := r.cluster(serverCount, 0, append(flags, clientCertFlag, certificate+".pem", "--client-key", certificate+".key")...)
	t := targetOf(r, nodes)
	t.ca = certificate + ".pem"
	for i := range nodes {
		t.tcp[i], t.ws[i] = "tls://"+t.tcp[i], "wss://"+t.ws[i]
	}
	return nodes, t, err
}

// aim adds the flags with which a load of "imctl bench" uses t.
func (t target) aim(args string) string {
	addrs := t.tcp
	switch {
	case strings.HasPrefix(args, "mqtt"):
		addrs = t.mqtt
	case strings.Contains(args, "--transport ws"):
		addrs = t.ws
	}
	if t.ca != "" {
		args += " --ca " + t.ca
	}
	return args + " --addr " + strings.Join(addrs, ",") + " --pids " + strings.Join(t.pids, ",")
}

// benchSide runs "imctl bench" with these arguments against a shared cluster.
func benchSide(cluster func(*rig) (target, error), args string) side {
	return func(r *rig) (got result, err error) {
		t, err := cluster(r)
		if err != nil {
			return got, err
		}
		nodes, all := t.pids.startMeter(), t.servers.startMeter()
		err = bench(r.binary(), t.aim(args), &got)
		if len(t.servers) > len(t.pids) { // "imctl bench" does not see the processes of a database
			got.ServerCPU *= all() / nodes()
		}
		return got, err
	}
}

// bench runs "imctl bench" with the times of a turn, unless args name others, and decodes its output.
func bench(binary, args string, answer any) error {
	command, flags, _ := strings.Cut(args, " ")
	args = fmt.Sprintf("bench %s --output json --warm %v --duration %v %s", command, warmUp, *duration, flags)
	out, err := output(binary, strings.Fields(args)...)
	if err != nil {
		return err
	}
	return json.Unmarshal(out, answer)
}

// usualFlags are defaults of "imctl bench send" and "imctl bench group".
var usualFlags = regexp.MustCompile(` --(ack none|pairs 100|transport tcp|size 128|window 327)\b`)

// benchName is the name of a load in a table.
func benchName(args string) string { return "`" + usualFlags.ReplaceAllString(args, "") + "`" }
