package dev

import (
	"cmp"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"imroute/cli/kit"
	"imroute/cli/serve"
	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/textfile"
)

// portStep is the distance between the ports of two nodes. The last digit of a port tells its
// purpose.
const portStep = 10

// preferredAddrs are the preferred addresses of node n, counted from 0.
func preferredAddrs(base, n int) wire.Addrs {
	at := func(i int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(base+portStep*n+i)) }
	return wire.Addrs{Mesh: at(0), ClientTCP: at(1), ClientWS: at(2), Admin: at(3), MQTT: at(4)}
}

// planNodes decides which nodes to start, and their addresses. Nodes with data get their former
// ports, others get ports from --port-base on. Where a port is taken, the system chooses a free
// one. The ports are held until the node starts.
func (o *options) planNodes(data string) ([]*Node, error) {
	former, err := readCluster(filepath.Join(data, clusterJSON))
	if err != nil {
		return nil, err
	}
	members, unused, err := scanNodes(data)
	if err != nil {
		return nil, err
	}
	old := len(members)
	count := o.nodes
	switch {
	case old > count && o.nodesGiven:
		return nil, kit.Usage("start all of them, or let some leave first with \"imctl node leave\"", "--nodes %d, but %d nodes have data in %s", count, old, data)
	case old > 0 && !o.nodesGiven:
		count = old
	case count > old+len(unused):
		return nil, kit.Usage("remove the folders of nodes that have left", "--nodes %d, but %s has space for only %d", count, data, old+len(unused))
	}
	var nodes []*Node
	for _, i := range slices.Concat(members, unused)[:count] {
		n := &Node{Name: nodeName(i), old: len(nodes) < old}
		want := preferredAddrs(o.portBase, i)
		for _, f := range former.Nodes {
			if n.old && f.Name == n.Name && f.Mesh != "" && f.ClientTCP != "" && f.ClientWS != "" && f.Admin != "" {
				f.MQTT = cmp.Or(f.MQTT, want.MQTT) // earlier versions had none
				want = f.Addrs
			}
		}
		if n.Addrs, n.release, err = kit.HoldAddrs(want); err != nil {
			releaseAll(nodes)
			return nil, kit.Fail("ports", "choose another --port-base", "%w", err)
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// scanNodes returns the numbers of the nodes that have a member's data, and the numbers that a new node may take.
// A node that has left the cluster is in neither list: it cannot start again, and its folder stays.
func scanNodes(data string) (members, unused []int, _ error) {
	for i := range maxNodes {
		dir := filepath.Join(data, nodeName(i))
		if _, err := os.Stat(filepath.Join(dir, string(datadir.Left))); err == nil {
			continue
		}
		switch member, err := serve.IsMember(dir); {
		case err != nil:
			return nil, nil, kit.Fail("data", "check --data", "%w", err)
		case member:
			members = append(members, i)
		default:
			unused = append(unused, i)
		}
	}
	return members, unused, nil
}

// maxMoves bounds how often one node gets other ports during the start.
const maxMoves = 5

func (n *Node) mustMove() bool {
	return n.child != nil && n.child.exitedWith(kit.ExitAddressInUse) && n.moves < maxMoves
}

// moveDisplaced starts those nodes again that have lost a port. Another process can take one
// after we release it and before the node listens, as a second "imctl dev" does that starts at the
// same time. The system chooses the new ports, so that the two do not compete again.
func (d *dev) moveDisplaced() error {
	const free = "127.0.0.1:0"
	for _, n := range d.cluster.Nodes {
		if !n.mustMove() {
			continue
		}
		addrs, release, err := kit.HoldAddrs(wire.Addrs{Mesh: free, ClientTCP: free, ClientWS: free, Admin: free, MQTT: free})
		if err != nil {
			return kit.Fail("ports", "", "%w", err)
		}
		n.Addrs, n.release = addrs, release
		n.moves++
		d.logs.say("another process has taken a port of %s, which starts again at other ports", n.Name)
		if err := d.launch(n); err != nil {
			return err
		}
	}
	return nil
}

func releaseAll(nodes []*Node) {
	for _, n := range nodes {
		n.release()
	}
}

func nodeName(i int) string { return "n" + strconv.Itoa(i+1) }

// readCluster reads cluster.json. A missing file is an empty cluster.
func readCluster(path string) (c clusterFile, err error) {
	b, err := kit.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err != nil {
		return c, kit.Fail("data", "check --data", "%w", err)
	}
	if err := textfile.UnmarshalJSON(b, &c); err != nil {
		return c, kit.Fail("data", "remove that file: only the former port numbers are lost", "%s is damaged: %w", path, err)
	}
	return c, nil
}
