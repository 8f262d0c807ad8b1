package api

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/nostore"
	"imroute/node/internal/store"
	"imroute/node/internal/store/coordinator"
	"imroute/raftfsm"
)

// lagging is how long a copy may lag behind before the health check reports it.
const lagging = 15 * time.Second

func (o *Ops) StoreStatus(ctx context.Context) (admin.StoreStatus, error) {
	out := admin.StoreStatus{Database: o.Coordinator.InDatabase()}
	if err := o.caughtUp(); err != nil {
		return out, err
	}
	survey := o.survey(ctx)
	for _, c := range survey.copies {
		n := admin.StoreNode{
			Name: c.Node.Name, Copy: c.Copy, Changes: c.Changes, Lag: c.Lag, BehindMS: uint32(c.Behind.Milliseconds()),
			Bytes: c.Bytes, FsyncP99US: uint32(c.Fsync.Microseconds()), Waiting: uint32(c.Waiting), Full: c.Full, Error: c.Problem,
			Transfer: transferTo(c, survey.copies), Spare: survey.isSpare(c),
		}
		if c.Err != nil {
			n.Error = c.Err.Error()
		} else if n.Lag == 0 { // the node knows nothing of MQTT's rows, or of changes that have not reached it
			n.Lag = max(survey.store[c.Node.ID], survey.spares[c.Node.ID])
		}
		if c.Writes {
			out.Writer = n.Name
		}
		out.Nodes = append(out.Nodes, n)
	}
	return out, nil
}

// checkStore names what is wrong with the copies of stored conversations. Each voter that is up
// should have one.
func checkStore(f *findings, s *survey) {
	copies, voters := s.copies, s.voters
	if len(copies) == 0 {
		return // no message was ever stored
	}
	if !slices.ContainsFunc(copies, func(c coordinator.Copy) bool { return c.Writes || c.Problem != "" && !c.Damaged }) {
		f.add(admin.HealthDegraded, "no message can be stored: no majority of the copies of stored conversations is up. An election takes some seconds. "+
			"If this continues, start the nodes that are down; `imctl store status` shows the copies. "+
			"If they are lost for good, see `imctl raft recover --help`. After a recovery, start every node of its peers file")
	}
	if slices.ContainsFunc(copies, func(c coordinator.Copy) bool { return c.Lost }) {
		f.add(admin.HealthDegraded, "the database has lost stored messages: a standby that lagged behind was promoted, or a backup was restored. "+
			"Make the standby synchronous, and clear this report with `imctl store acknowledge-loss`")
	}
	for _, c := range copies {
		if c.Node.Spare && s.isSpare(c) && !c.Damaged {
			continue // see checkSpares
		}
		transfer := transferTo(c, copies)
		if transfer != nil && (slices.Contains(voters, c.Node.ID) || c.Behind > lagging) {
			f.add(admin.HealthDegraded, "node %s %s", c.Node.Name, describeTransfer(transfer))
		}
		switch {
		case c.Err != nil: // checkNodes says so
		case c.Damaged:
			f.add(admin.HealthDegraded, "stored conversations on node %s: %s", c.Node.Name, c.Problem)
		case c.Problem != "":
			f.add(admin.HealthDegraded, "node %s cannot store messages: %s", c.Node.Name, c.Problem)
		case c.Full:
			f.add(admin.HealthDegraded, "no message can be stored: node %s has no room for stored conversations. "+
				"Free disk space there, raise its --store-max, or delete messages with `imctl store keep` or `imctl history forget`", c.Node.Name)
		case nostore.Is(c.Node) && slices.Contains(voters, c.Node.ID):
			f.add(admin.HealthDegraded, "node %s votes, but was built without the store, so the store survives fewer failures. "+
				"Add a node that has the store: it takes over that vote", c.Node.Name)
		case !c.Copy && c.Node.State != raftfsm.Down && slices.Contains(voters, c.Node.ID):
			f.add(admin.HealthDegraded, "node %s has no copy of the stored conversations yet. It gets one by itself; if this continues, its log says why", c.Node.Name)
		case c.Behind > lagging && transfer == nil:
			f.add(admin.HealthDegraded, "the copy of stored conversations on node %s has lacked %d changes for %v: check its disk and its network; "+
				"if both work, restart the node", c.Node.Name, c.Lag, c.Behind.Round(time.Second))
		}
	}
}

// checkSpares names the spare copies that could not take over. One that is being filled needs no operator, so that is a hint.
func checkSpares(f *findings, st *admin.ClusterStatus, s *survey) {
	for _, c := range s.copies {
		if !c.Node.Spare || !s.isSpare(c) || c.Err != nil || c.Damaged || !s.isUp(c.Node.ID) { // checkNodes and checkStore say so
			continue
		}
		switch why := s.spareFault(c.Node.ID); {
		case c.Problem != "" || c.Transfer.ShortBy > 0:
			f.add(admin.HealthDegraded, "the spare copy of the store on node %s could not take over: %s", c.Node.Name, why)
		case why != "":
			st.Hints = append(st.Hints, fmt.Sprintf("the spare copy of the store on node %s could not take over yet: %s", c.Node.Name, why))
		}
	}
}

// transferTo returns the progress of the whole copy that a node receives, or nil.
func transferTo(c coordinator.Copy, all []coordinator.Copy) *admin.StoreTransfer {
	if c.Transfer == (store.Transfer{}) {
		return nil
	}
	t := &admin.StoreTransfer{ReceivedBytes: c.Transfer.Received, TotalBytes: c.Transfer.Size, MissingDiskBytes: c.Transfer.ShortBy}
	if i := slices.IndexFunc(all, func(c coordinator.Copy) bool { return c.Writes }); t.TotalBytes == 0 && i >= 0 {
		t.TotalBytes = all[i].Bytes
	}
	t.TotalBytes = max(t.TotalBytes, t.ReceivedBytes, 1)
	return t
}

func describeTransfer(t *admin.StoreTransfer) string {
	if t.MissingDiskBytes > 0 {
		return fmt.Sprintf("needs a whole copy of the stored conversations, and lacks %d MiB of disk space for it: free some there, or delete messages",
			t.MissingDiskBytes>>20+1)
	}
	return fmt.Sprintf("is receiving a whole copy of the stored conversations: %d%%, %d of %d MiB",
		100*t.ReceivedBytes/t.TotalBytes, t.ReceivedBytes>>20, t.TotalBytes>>20)
}

// noteDamage names the disks that had damage lately.
func noteDamage(st *admin.ClusterStatus, copies []coordinator.Copy) {
	for _, c := range copies {
		if c.Replaced && !c.Damaged {
			st.Hints = append(st.Hints, fmt.Sprintf("node %s has replaced a damaged copy of the stored conversations: check its disk", c.Node.Name))
		}
	}
}

func (o *Ops) VerifyStore(ctx context.Context) (admin.StoreCheck, error) {
	copies, err := o.Coordinator.Verify(ctx)
	out := admin.StoreCheck{Agree: err == nil, Nodes: []admin.StoreCheckNode{}}
	for _, c := range copies {
		if c.Err == nil && !c.Copy {
			continue
		}
		n := admin.StoreCheckNode{Name: c.Node.Name, Rows: uint64(c.Rows)}
		if c.Err != nil {
			n.Error, _, _ = strings.Cut(c.Err.Error(), "\n")
		} else {
			n.Checksum = fmt.Sprintf("%016x", c.Sum)
		}
		out.Nodes = append(out.Nodes, n)
		out.Agree = out.Agree && c.Err == nil && n.Checksum == out.Nodes[0].Checksum
	}
	return out, err
}

func (o *Ops) StoreRules(ctx context.Context) ([]admin.StoreRule, error) {
	r, err := o.askHistory(ctx, store.RulesQuery{})
	out := []admin.StoreRule{}
	for _, c := range r.Changes {
		var rule store.Rules
		if err := wire.Unmarshal(c.Payload, &rule); err != nil {
			return nil, err
		}
		out = append(out, admin.StoreRule{
			Tenant: c.Tenant, Group: c.To.Name, AgeSeconds: uint32(rule.Age / time.Second), Count: uint32(rule.Count), Bytes: uint32(rule.Bytes),
		})
	}
	return out, err
}

func (o *Ops) SetStoreRule(ctx context.Context, r admin.StoreRule) error {
	rules, err := wire.Marshal(store.Rules{Age: time.Duration(r.AgeSeconds) * time.Second, Count: uint64(r.Count), Bytes: uint64(r.Bytes)})
	if err != nil {
		return err
	}
	return o.setRules(ctx, r.Tenant, r.Group, rules)
}

func (o *Ops) RemoveStoreRule(ctx context.Context, tenant, group string) error {
	return o.setRules(ctx, tenant, group, nil)
}

// setRules may have to wait until the nodes have made the store.
func (o *Ops) setRules(ctx context.Context, tenant, group string, rules []byte) error {
	_, err := o.Coordinator.DoAll(ctx, 3*historyWait, store.RuleSetting{Tenant: tenant, Group: group, Rules: rules}.Op())
	return err
}
