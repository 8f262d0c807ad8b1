package cluster

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/base/nostore"
	"imroute/node/internal/store/drivers"
	"imroute/raftfsm"
	"imroute/raftfsm/raftgroup"
)

// RecoverConfig says how to recover a stopped node after a majority of the voters was lost for
// good.
type RecoverConfig struct {
	// Data is the node's data folder. Required.
	Data string
	// Peers are the members that are left, this node among them. Required, and the same on each of
	// them.
	Peers []RecoverPeer
	// Generation is the generation to begin. Default (0): the one after the table's. If survivors
	// name different ones, repeat the recovery with the highest on all of them.
	Generation uint16
	// Confirm learns the plan before anything is written. If it returns an error, Recover changes
	// nothing. May be nil.
	Confirm func(RecoverPlan) error
	// Logger may be nil.
	Logger *slog.Logger
}

// RecoverPeer is a member that is left.
type RecoverPeer struct {
	Node  string // name or id
	Voter bool
}

// RecoverNode is a member in the recovered table.
type RecoverNode struct {
	ID    wire.NodeID `json:"id"`
	Name  string      `json:"name"`
	Voter bool        `json:"voter"`
	Mesh  string      `json:"mesh"`
}

// RecoverPlan is what a recovery makes of a data folder.
type RecoverPlan struct {
	Cluster    string        `json:"cluster"`    // sixteen hex digits
	Node       RecoverNode   `json:"node"`       // the node whose folder it is
	Generation uint16        `json:"generation"` // that the cluster begins
	Recovery   string        `json:"recovery"`   // must be the same on all survivors: sixteen hex digits
	Index      uint64        `json:"index,string"`
	Term       uint64        `json:"term,string"` // of the last entry
	Routes     int           `json:"routes"`      // that become void
	Keep       []RecoverNode `json:"keep"`        // the new Raft configuration
	Lose       []RecoverNode `json:"lose"`        // the other members; Voter: they were one
	CAKey      bool          `json:"ca_key"`      // this node can sign the certificates of joiners

	// The nodes store conversations, and this one has no copy.
	NoCopy bool `json:"no_copy,omitempty"`
}

// Errors of Recover for which a person has to do different things. Compare them with errors.Is.
var (
	ErrRecoverRunning = errors.New("the node is running")
	ErrRecoverPeers   = errors.New("the peers do not fit")
)

// Recover makes the node in a stopped data folder a member of a cluster of cfg.Peers alone. It does
// not ask the lost members. Entries that never reached this node are lost. Entries that reached it
// take effect, even if no majority had them. The first leader then begins a new generation: it
// takes every node down and voids every route. So clients log in again, and new epochs are above
// all former ones.
//
// Run Recover on every node of cfg.Peers before any of them is started. It may be repeated after an
// interruption.
func Recover(cfg RecoverConfig) (plan RecoverPlan, err error) {
	log := cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	dir, err := openStopped(cfg.Data)
	if err != nil {
		return plan, err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	if err := nostore.CheckFolder(dir); err != nil {
		return plan, err
	}
	former, err := dir.Recovered()
	if err != nil {
		return plan, err
	}
	members, err := findPeers(cfg.Peers, dir)
	if err != nil {
		return plan, err
	}
	table := raftfsm.NewFSM(raftfsm.FSMConfig{Logger: log, Fatal: func(error) {}}) // the store returns its error
	var recovered datadir.Recovered
	_, err = raftgroup.Recover(raftgroup.Config{Dir: dir.RaftDir(), RequireState: true, Local: dir.ID(), FSM: table, Logger: log}, members, func(found raftgroup.Found) error {
		if found.Refilling { // its table may lack bans and revocations that the node had acknowledged
			return fmt.Errorf("this node moved its damaged routing log to %s.damaged, and has only a part of the new one, so its table is out of date; "+
				"recover the other nodes without it. If none is left, see 'Save the last copy' in the manual", dir.RaftDir())
		}
		if plan, err = makePlan(cfg, dir, table, found, members); err != nil {
			return err
		}
		// An interrupted recovery continues under its number. Any other one needs a new number: the
		// former cluster may have given out epochs of that generation that never reached this
		// table.
		if cfg.Generation == 0 && former.Generation >= plan.Generation {
			if plan.Generation = former.Generation; plan.mark() != former.Mark {
				plan.Generation++
			}
		}
		recovered = datadir.Recovered{Generation: plan.Generation, Mark: plan.mark()}
		if recovered.Generation < former.Generation {
			return fmt.Errorf("%w: this node belongs to generation %d already: give --generation %d, or a higher one, on all survivors",
				ErrRecoverPeers, former.Generation, former.Generation+1)
		}
		plan.Recovery = fmt.Sprintf("%016x", recovered.Mark)
		if cfg.Confirm != nil {
			if err := cfg.Confirm(plan); err != nil {
				return err
			}
		}
		// This comes before the snapshot. A node that had only the new configuration would serve
		// without a new generation.
		pending := recovered
		pending.Pending = true
		if err := dir.SetRecovered(pending); err != nil {
			return err
		}
		return dir.SetSecret(datadir.GivenUp, plan.givenUp())
	})
	if err == nil && len(table.Settings().History) > 0 {
		err = recoverHistory(dir, table, members, log)
	}
	if err == nil {
		err = dir.SetRecovered(recovered)
	}
	return plan, err
}

// recoverHistory does the same for the stored conversations. All peers with a store vote there at
// first, because the only copy may be on one that has no vote on routes.
func recoverHistory(dir *datadir.Dir, table *raftfsm.FSM, members []raftgroup.Member, log *slog.Logger) error {
	var voters []wire.NodeID
	for _, m := range members {
		voters = append(voters, m.ID)
	}
	voters = nostore.Able(table, voters)
	if !slices.Contains(voters, dir.ID()) {
		return nil
	}
	err := drivers.Recover(dir.HistoryDir(), dir.HasSecret(datadir.History), raftgroup.Config{Local: dir.ID(), Logger: log}, voters)
	if err != nil {
		return fmt.Errorf("stored conversations: %w", err)
	}
	return nil
}

// openStopped opens the data folder of a node that is not running. Unlike datadir.Open it creates
// none.
func openStopped(path string) (*datadir.Dir, error) {
	switch exists, err := datadir.Exists(path); {
	case err != nil:
		return nil, fmt.Errorf("data folder %s: %w", path, err)
	case !exists:
		return nil, fmt.Errorf("%s is not the data folder of a node: name the folder that the node is started with", path)
	}
	dir, err := datadir.Open(path)
	if errors.Is(err, datadir.ErrInUse) {
		return nil, fmt.Errorf("%w, and only a stopped one can be recovered: %w", ErrRecoverRunning, err)
	}
	return dir, err
}

// findPeers looks the peers up in the folder's list of members, which every start renews.
func findPeers(peers []RecoverPeer, dir *datadir.Dir) (members []raftgroup.Member, err error) {
	known, err := dir.Members()
	if err != nil {
		return nil, err
	}
	find := func(ref string) int {
		if i := slices.IndexFunc(known, func(m datadir.Member) bool { return m.Name == ref }); i >= 0 {
			return i
		}
		return slices.IndexFunc(known, func(m datadir.Member) bool { return m.ID.String() == ref })
	}
	for _, p := range peers {
		i := find(p.Node)
		if i < 0 {
			var names []string
			for _, m := range known {
				names = append(names, m.Name+" ("+m.ID.String()+")")
			}
			slices.Sort(names)
			return nil, fmt.Errorf("%w: this node knows of no member %q, only of %s", ErrRecoverPeers, p.Node, strings.Join(names, ", "))
		}
		if slices.ContainsFunc(members, func(m raftgroup.Member) bool { return m.ID == known[i].ID }) {
			return nil, fmt.Errorf("%w: %s is named twice", ErrRecoverPeers, known[i].Name)
		}
		members = append(members, raftgroup.Member{ID: known[i].ID, Voter: p.Voter})
	}
	switch {
	case len(members) == 0:
		return nil, fmt.Errorf("%w: none is named; name the nodes that are left, this one among them", ErrRecoverPeers)
	case !slices.ContainsFunc(members, func(m raftgroup.Member) bool { return m.ID == dir.ID() }):
		return nil, fmt.Errorf("%w: the node of this data folder (%s) is not among them, so it is one of those to be given up; "+
			"run this on the nodes that are named, and move this folder aside before it joins again", ErrRecoverPeers, dir.ID())
	case !slices.ContainsFunc(members, func(m raftgroup.Member) bool { return m.Voter }):
		return nil, fmt.Errorf("%w: none of them is a voter", ErrRecoverPeers)
	}
	return members, nil
}

// makePlan compares the peers with the table.
func makePlan(cfg RecoverConfig, dir *datadir.Dir, table *raftfsm.FSM, found raftgroup.Found, members []raftgroup.Member) (RecoverPlan, error) {
	self, _ := table.Node(dir.ID())
	unfilled := self.Spare && !dir.HasSecret(datadir.History)
	p := RecoverPlan{
		Cluster: fmt.Sprintf("%016x", table.ClusterID()), Index: found.Index, Term: found.Term, Routes: table.Stats().Routes,
		Generation: cfg.Generation, CAKey: loadCAs(dir, table.CACert()) != nil,
		NoCopy: len(table.Settings().History) > 0 && (!hasCopy(dir) || unfilled),
	}
	if table.ClusterID() == 0 {
		return p, errors.New("the table of this node is empty: it had not received the state of its cluster yet, so there is nothing to recover; " +
			"recover another node, or move this folder aside and join again")
	}
	switch now := table.Generation(); {
	case p.Generation == 0 && now >= 1<<16-2:
		return p, errors.New("the generations are used up")
	case p.Generation == 0:
		p.Generation = now + 1
	case p.Generation <= now:
		return p, fmt.Errorf("%w: generation %d is not above the table's, which is %d", ErrRecoverPeers, p.Generation, now)
	}
	keep := map[wire.NodeID]raftgroup.Member{}
	for _, m := range members {
		if _, ok := table.Node(m.ID); !ok {
			return p, fmt.Errorf("%w: %s is not a member any more", ErrRecoverPeers, m.ID)
		}
		keep[m.ID] = m
	}
	for _, n := range table.Nodes() { // by name
		node := RecoverNode{ID: n.ID, Name: n.Name, Mesh: n.Addrs.Mesh}
		m, kept := keep[n.ID]
		if !kept {
			node.Voter = slices.Contains(found.Members, raftgroup.Member{ID: n.ID, Voter: true})
			p.Lose = append(p.Lose, node)
			continue
		}
		node.Voter = m.Voter
		p.Keep = append(p.Keep, node)
		if n.ID == dir.ID() {
			p.Node = node
		}
	}
	return p, nil
}

// givenUp returns the content of datadir.GivenUp: a heading, and the id of each lost member.
func (p *RecoverPlan) givenUp() []byte {
	b := fmt.Appendf(nil, "# given up in generation %d\n", p.Generation)
	for _, n := range p.Lose {
		b = fmt.Appendln(b, n.ID)
	}
	return b
}

// mark is the same on all nodes that were recovered with the same peers into the same generation,
// and on no others.
func (p *RecoverPlan) mark() uint64 {
	h := sha256.New()
	fmt.Fprintf(h, "%s generation %d\n", p.Cluster, p.Generation)
	for _, n := range slices.SortedFunc(slices.Values(p.Keep), func(a, b RecoverNode) int { return cmp.Compare(a.ID.String(), b.ID.String()) }) {
		fmt.Fprintf(h, "%s %t\n", n.ID, n.Voter)
	}
	return binary.BigEndian.Uint64(h.Sum(nil))
}
