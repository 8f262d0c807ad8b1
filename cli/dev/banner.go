package dev

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"imroute/cli/kit"
)

// announce prints the addresses of the nodes and what to try next.
func (d *dev) announce() {
	if d.AsJSON() {
		d.Event(struct {
			clusterFile
			Page string `json:"page"`
		}{d.cluster, d.page.url}, "")
		return
	}
	t := kit.NewTable("NODE", "PID", "MESH", "CLIENT", "WEBSOCKET", "ADMIN", "MQTT")
	for _, n := range d.cluster.Nodes {
		t.Row(n.Name, n.PID, n.Mesh, n.ClientTCP, "ws://"+n.ClientWS+"/v1/ws", n.Admin, n.MQTT)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\n%s ready. Data: %s", kit.Plural(len(d.cluster.Nodes), "node is", "nodes are"), d.cluster.Data)
	if d.data == "" {
		b.WriteString(" (removed at the end)")
	}
	b.WriteString("\n\n")
	b.WriteString(t.String())
	for _, n := range d.cluster.Nodes {
		if n.drainedAtStart {
			fmt.Fprintf(&b, "\n%[1]s is still draining, and takes no clients until:  %[2]s node drain %[1]s --cancel --addr %[3]s\n",
				n.Name, d.Program(), n.Admin)
		}
	}
	b.WriteString("\nTry in other terminals:\n")
	for _, c := range d.suggestions() {
		fmt.Fprintf(&b, "  %s\n", c)
	}
	first, last := d.suggestedNodes()
	fmt.Fprintf(&b, "\nOr chat in a browser:  http://%s/", first.ClientWS)
	if last != first {
		fmt.Fprintf(&b, "  and in another tab  http://%s/", last.ClientWS)
	}
	fmt.Fprintf(&b, "\nWatch the cluster there, too:  http://%s/\n", first.Admin)
	fmt.Fprintf(&b, "\nOr use any MQTT client:  mosquitto_sub -L mqtt://%s/demo", last.MQTT)
	fmt.Fprintf(&b, "  and  mosquitto_pub -L mqtt://%s/demo -m hello\n", first.MQTT)
	switch nodes := d.cluster.Nodes; {
	case len(nodes) >= 3:
		fmt.Fprintf(&b, "\nKill a node and see its clients move:  kill -9 %d   (%s)\n", last.PID, last.Name)
	case len(nodes) == 2: // a joining node becomes a voter only if there is a third
		fmt.Fprintf(&b, "\nKill the node without a vote and see its clients move:  kill -9 %d   (%s; of three nodes, you may kill any)\n",
			nodes[1].PID, nodes[1].Name)
	default:
		b.WriteString("\nOne node survives no failure. Start three (without --nodes) to kill one and see its clients move.\n")
	}
	fmt.Fprintf(&b, "\nStart here, to see messages cross the cluster and to kill a node:  %s\n", d.page.url)
	b.WriteString("Ctrl-C stops everything.\n\n")
	d.Print(b.String())
}

// suggestedNodes returns the first and the last node that takes clients. If all are draining, any will do once its drain ends.
func (d *dev) suggestedNodes() (first, last *Node) {
	nodes := slices.DeleteFunc(slices.Clone(d.cluster.Nodes), func(n *Node) bool { return n.drainedAtStart })
	if len(nodes) == 0 {
		nodes = d.cluster.Nodes
	}
	return nodes[0], nodes[len(nodes)-1]
}

// suggestions are commands that work when pasted.
func (d *dev) suggestions() []string {
	p, admin, first, last := d.Program(), "", "", ""
	if d.noContext || d.ContextPath() == "" { // imctl does not remember this cluster: name the nodes
		one, other := d.suggestedNodes()
		admin, first, last = " --addr "+one.Admin, " --addr "+one.ClientTCP, " --addr "+other.ClientTCP
	}
	return []string{
		p + " client connect --as bob" + last,
		p + " chat --as carol" + first,
		p + " client send --as alice --to bob --ack client \"hello\"" + first,
		p + " route get bob" + admin,
		p + " node list" + admin,
		p + " cluster status" + admin,
	}
}

// restartCommand returns the command that starts a node again by hand.
func (d *dev) restartCommand(n *Node) string {
	words := []string{"node", "start"}
	if d.noContext {
		words = append(words, "--no-context")
	}
	return d.Program() + " " + kit.Quoted(append(words, d.placeArgs(n)...))
}

// replaceCommand returns the command that starts a new node in place of one that is no member any
// more.
func (d *dev) replaceCommand(n *Node) string {
	up := d.running()
	if len(up) == 0 {
		return d.Program() + " dev"
	}
	return "rm -r " + kit.Quoted([]string{filepath.Join(d.cluster.Data, n.Name)}) + " && " + d.restartCommand(n) + " --join " + up[0].Mesh +
		" --token \"$(" + d.Program() + " cluster token create -q --addr " + up[0].Admin + ")\""
}
