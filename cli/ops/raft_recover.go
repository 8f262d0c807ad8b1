package ops

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/internal/owner"
	"imroute/cli/kit"
	"imroute/node/member"
	"imroute/node/textfile"
)

type raftRecoverOptions struct {
	*kit.App
	data, peers string
	generation  uint16
	force       bool
}

func newRaftRecoverCmd(a *kit.App) *cobra.Command {
	o := &raftRecoverOptions{App: a}
	c := &cobra.Command{
		Use: "recover --data DIR --peers FILE", Short: "Continue after more than half of the voters were permanently lost",
		Long: `Recover turns a stopped node into a member of a cluster that has only the nodes in FILE. Use it
only if more than half of the voters are permanently lost. If one of them can be started again with
its data, start it instead. The command refuses while it can reach a working majority.

  1. Make sure that the lost nodes are off and stay off. Together they may still be a majority,
     and could agree on changes that the remaining nodes do not know.
  2. Stop all remaining nodes.
  3. Run this command on each of them, with the same FILE.
  4. Start all of them. The first election waits for every one: any may have the newest data.
  5. Remove the lost nodes (imctl node remove), and let new nodes join. If no remaining node has a
     replica of the stored conversations, the removal needs --force.

Changes that only the lost nodes had are lost. Changes that reached a remaining node count, even
if no majority had them. All clients have to log in again and do so by themselves. A lost node
that comes back with its old data is refused and stops. It can join again with an empty data
folder.

Leave out nodes with damaged data, unless no undamaged one is left. A node that remains alone continues
with what it can read of a damaged log of stored conversations.

FILE has one remaining node per line, by name or id. Write "non-voter" after a node that should
have no vote:
  n1
  n4 non-voter
FILE may also be the output of "imctl raft peers --output json", without the lost nodes.`,
		Args: kit.Args(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			self := a.Program() + " raft recover"
			switch {
			case len(a.Addrs) > 0:
				return kit.Usage("run this command on the machine that has the data folder, with --data", "\"raft recover\" works on a stopped node and takes no --addr")
			case o.data == "":
				return kit.Usage("for example \""+self+" --data ./n1 --peers survivors.txt\"", "--data is missing: the data folder of the stopped node")
			case o.peers == "":
				return kit.Usage("write the names of the remaining nodes into a file, one per line, and pass it with --peers", "--peers is missing: which nodes remain?")
			}
			return o.run(cmd.Context())
		},
	}
	flagkind.Folder(c.Flags(), &o.data, "data", "", "data folder of the stopped node")
	flagkind.File(c.Flags(), &o.peers, "peers", "file with the names of the remaining nodes")
	c.Flags().Uint16Var(&o.generation, "generation", 0, "number of this recovery; needed if another remaining node printed a higher one")
	c.Flags().BoolVar(&o.force, "force", false, "do not ask whether the cluster still works. If it does, starting this node may stop it")
	return c
}

func (o *raftRecoverOptions) run(ctx context.Context) error {
	peers, err := readPeers(o.peers)
	if err != nil {
		return err
	}
	user := owner.Of(o.data)
	if !o.force {
		err := member.CheckMajorityLost(ctx, o.data, nil)
		_ = user.RestoreData() // reported below, unless nothing is changed
		if err != nil {
			return o.explain(err)
		}
	}
	// Warnings say which part of a damaged log is lost. Errors are returned.
	warnings := slog.New(slog.NewTextHandler(o.IO.Err, &slog.HandlerOptions{Level: slog.LevelWarn}))
	plan, err := member.Recover(member.RecoverConfig{
		Data: o.data, Peers: peers, Generation: o.generation, Logger: warnings,
		Confirm: func(p member.RecoverPlan) error {
			_ = user.RestoreData() // the terminal may be closed at the question; repeated below
			return o.ask(ctx, p)
		},
	})
	if err := user.RestoreData(); err != nil {
		o.Note("%v", err)
	}
	if err != nil {
		return o.explain(err)
	}
	return o.Answer(plan, func() { o.next(plan) })
}

func (o *raftRecoverOptions) explain(err error) error {
	var f *kit.Failure
	switch {
	case errors.As(err, &f):
		return f
	case errors.Is(err, member.ErrRecoverRunning):
		return kit.Fail("running", "stop the node first. If the cluster still has a leader, do not recover: see \""+o.Program()+" cluster health\"", "%w", err)
	case errors.Is(err, member.ErrRecoverNeedless):
		return kit.Fail("cluster_works", "start this node with --join and that address, or move its data folder aside and let it join again. "+
			"If the majority is lost all the same, stop all remaining nodes first. --force skips this check", "%w", err)
	case errors.Is(err, member.ErrRecoverPeers):
		return kit.Fail("peers", peersHint, "%w", err)
	}
	return kit.Fail("recover", "remove the cause, then run the same command again. Do not start the node before", "%w", err)
}

// ask shows what will happen and asks for a confirmation.
func (o *raftRecoverOptions) ask(ctx context.Context, p member.RecoverPlan) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s (%s) of cluster %s, data folder %s\n", p.Node.Name, p.Node.ID, p.Cluster, o.data)
	fmt.Fprintf(&b, "  its log ends at index %d, term %d\n", p.Index, p.Term)
	fmt.Fprintf(&b, "  the cluster will be:  %s\n", nodeNames(p.Keep))
	fmt.Fprintf(&b, "  lost nodes:           %s\n", nodeNames(p.Lose))
	b.WriteString("This will be permanently lost:\n")
	if len(p.Lose) > 0 {
		fmt.Fprintf(&b, "  changes that %s agreed on and that reached no remaining node\n", names(p.Lose))
		fmt.Fprintf(&b, "  the data of %s: these nodes can only join again with empty data folders\n", names(p.Lose))
	}
	b.WriteString("  if this node's log is damaged: later changes that no remaining node has\n")
	fmt.Fprintf(&b, "  all routes (%d in this node's table): clients log in again by themselves\n", p.Routes)
	if !p.CAKey {
		b.WriteString(`This node has no copy of the cluster's CA key; only voters have one. Unless another remaining
node has a copy, no new node can join until you have removed the lost nodes and run
"imctl cluster rotate ca".
`)
	}
	if p.NoCopy {
		b.WriteString(`This node has no replica of the stored conversations; only voters and standbys have one. Unless another remaining
node has a replica, ALL stored messages are lost. If you have a backup, restore it into a new cluster
instead.
`)
	}
	if !o.AsJSON() || !o.Yes {
		if _, err := fmt.Fprint(o.IO.Err, kit.PrintableLines(b.String(), "")); err != nil {
			return o.Written(err)
		}
	}
	return o.Confirm(ctx, fmt.Sprintf("recover %s into generation %d?", p.Node.Name, p.Generation))
}

// next lists the remaining steps.
func (o *raftRecoverOptions) next(p member.RecoverPlan) {
	o.Printf("%s is recovered: generation %d, recovery %s\nnext:\n", p.Node.Name, p.Generation, p.Recovery)
	others := slices.DeleteFunc(slices.Clone(p.Keep), func(n member.RecoverNode) bool { return n.ID == p.Node.ID })
	if len(others) > 0 {
		o.Printf("  %s: before you start any node, run the same there, with the same file (it must print the same recovery):\n", names(others))
		o.Printf("    %s raft recover --data DIR --peers FILE --generation %d\n", o.Program(), p.Generation)
	}
	o.Printf("  start:             %s node start --data %s\n", o.Program(), o.data)
	for i, n := range p.Lose {
		what := ""
		if i == 0 {
			what = "remove lost nodes:"
		}
		o.Printf("  %-18s %s node remove %s\n", what, o.Program(), n.Name)
	}
	o.Printf("  let nodes join:    %s cluster token create\n", o.Program())
}

// nodeNames lists nodes and whether they vote.
func nodeNames(nodes []member.RecoverNode) string {
	var list []string
	for _, n := range nodes {
		list = append(list, n.Name+" ("+map[bool]string{true: "voter", false: "non-voter"}[n.Voter]+")")
	}
	return orNone(strings.Join(list, ", "))
}

func names(nodes []member.RecoverNode) string {
	var list []string
	for _, n := range nodes {
		list = append(list, n.Name)
	}
	return strings.Join(list, ", ")
}

const peersHint = "write one node name or id per line, with \"non-voter\" after a node without a vote; " +
	"or use the output of \"raft peers --output json\" without the lost nodes"

// readPeers reads the file with the remaining nodes.
func readPeers(path string) ([]member.RecoverPeer, error) {
	b, err := kit.ReadFile(path)
	if err != nil {
		return nil, kit.Fail("peers", "--peers takes a file: "+peersHint, "cannot read the peers: %w", err)
	}
	peers, err := parsePeers(b)
	if err == nil && len(peers) == 0 {
		err = errors.New("it names no node")
	}
	if err != nil {
		return nil, kit.Fail("peers", peersHint, "%s is not a list of peers: %w", path, err)
	}
	return peers, nil
}

// parsePeers reads one of two formats:
//
//   - One node a line, by name or id, with "voter" (the default) or "non-voter" behind it. Empty
//     lines and text after # are ignored.
//   - A JSON list of names, ids or objects with "name" or "id" and perhaps "voter"; or an object
//     with such a list in "peers", like the output of "raft peers --output json". A comma before
//     the end of a list is allowed, because users delete lines from that output.
func parsePeers(b []byte) ([]member.RecoverPeer, error) {
	if s := bytes.TrimSpace(b); len(s) > 0 && (s[0] == '{' || s[0] == '[') {
		return parsePeersJSON(s)
	}
	var peers []member.RecoverPeer
	for i, line := range strings.Split(string(b), "\n") {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		p := member.RecoverPeer{Node: words[0], Voter: true}
		switch {
		case len(words) == 1, len(words) == 2 && words[1] == "voter":
		case len(words) == 2 && words[1] == "non-voter":
			p.Voter = false
		default:
			return nil, fmt.Errorf("line %d: %q: want a name or id, optionally followed by voter or non-voter", i+1, strings.TrimSpace(line))
		}
		peers = append(peers, p)
	}
	return peers, nil
}

// leftComma matches a comma before the end of a list. No name or address contains one.
var leftComma = regexp.MustCompile(`,(\s*[\]}])`)

func parsePeersJSON(b []byte) ([]member.RecoverPeer, error) {
	b = leftComma.ReplaceAll(b, []byte("$1"))
	if b[0] == '[' {
		b = slices.Concat([]byte(`{"peers":`), b, []byte("}"))
	}
	var list struct {
		Peers []json.RawMessage `json:"peers"`
	}
	if err := textfile.UnmarshalJSON(b, &list); err != nil {
		return nil, err
	}
	var peers []member.RecoverPeer
	for i, raw := range list.Peers {
		p := struct {
			Name  string `json:"name"`
			ID    string `json:"id"`
			Voter *bool  `json:"voter"`
		}{Voter: new(true)}
		if json.Unmarshal(raw, &p.Name) != nil {
			if err := textfile.UnmarshalJSON(raw, &p); err != nil {
				return nil, fmt.Errorf("peer %d: %w", i+1, err)
			}
		}
		node := cmp.Or(p.ID, p.Name) // the id is unique
		if node == "" {
			return nil, fmt.Errorf("peer %d has neither a name nor an id", i+1)
		}
		if p.Voter == nil {
			return nil, fmt.Errorf(`peer %d: field "voter": want true or false`, i+1)
		}
		peers = append(peers, member.RecoverPeer{Node: node, Voter: *p.Voter})
	}
	return peers, nil
}
