package api

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/routing"
	"imroute/raftfsm"
)

// The table knows which nodes have members of a group or instances of a service. Only those nodes
// know the members themselves, so each node is asked.

// topicPage reads one page of the topics of a kind. It calls row for each topic, with the nodes
// that have members and with the sums of their counts.
func (s *Service) topicPage(ctx context.Context, q admin.GroupQuery, kind wire.TopicKind,
	row func(t wire.Topic, nodes []string, members, open uint32),
) (next string, failed []admin.NodeError, err error) {
	if err := s.fresh(ctx, "which "+kind.String()+"s there are"); err != nil {
		return "", nil, err
	}
	table := s.Table.GrabTopics()
	topics := table.Topics(q.Tenant, kind, q.Cursor, q.Limit+1)
	if kind == wire.TopicFilter { // the name of a share begins with that of its filter
		topics = append(topics, table.Topics(q.Tenant, wire.TopicShare, q.Cursor, q.Limit+1)...)
		slices.SortFunc(topics, func(a, b raftfsm.TopicInfo) int { return strings.Compare(a.Topic.Name, b.Topic.Name) })
	}
	if len(topics) > q.Limit {
		topics = topics[:q.Limit]
		next = topics[q.Limit-1].Topic.Name
	}
	call := countCall{UpTo: s.Table.LatestEpoch()}
	var holders []raftfsm.Holder
	for _, t := range topics {
		call.Topics = append(call.Topics, t.Topic)
		holders = append(holders, t.Holders...)
	}
	nodes := s.nodesOf(holders)
	replies, errs := askAll[countReply](ctx, s, nodes, wire.CallTopicCounts, call)
	for i, t := range topics {
		var names []string
		for _, node := range s.nodesOf(t.Holders) {
			names = append(names, node.Name)
		}
		members, open := uint32(0), uint32(0)
		for _, r := range replies {
			if i < min(len(r.Members), len(r.Open)) {
				members, open = members+r.Members[i], open+r.Open[i]
			}
		}
		row(t.Topic, names, members, open)
	}
	return next, failures(nodes, errs), nil
}

// nodesOf are the nodes among holders, each once, by name.
func (s *Service) nodesOf(holders []raftfsm.Holder) (out []raftfsm.Node) {
	for _, h := range holders {
		node, ok := s.Table.Node(h.Node)
		if !ok {
			node = raftfsm.Node{ID: h.Node, Name: h.Node.String()}
		}
		out = append(out, node)
	}
	slices.SortFunc(out, func(x, y raftfsm.Node) int { return cmp.Or(cmp.Compare(x.Name, y.Name), cmp.Compare(x.ID, y.ID)) })
	return slices.CompactFunc(out, func(x, y raftfsm.Node) bool { return x.ID == y.ID })
}

// members yields the members that a group or service has here.
func (s *Service) members(t wire.Topic) iter.Seq[*routing.Member] {
	return func(yield func(*routing.Member) bool) {
		here := s.Host.Topics()
		if here == nil {
			return
		}
		for _, m := range here.Members(t) {
			if !m.Absent() && !yield(m) {
				return
			}
		}
	}
}

// counted returns how many members a group or service has here, such that the sum of all nodes has each id once.
//
// The nodes answer at different moments, so a client that moves could be seen before its move and again after it. But
// a session closes before its successor is registered. So of the sessions that were registered before the call, which
// have an epoch of upTo or less, only one can still be open for each id.
func (s *Service) counted(t wire.Topic, upTo wire.Epoch) (n uint32) {
	for m := range s.members(t) {
		if epoch := m.Epoch(); epoch != 0 && (upTo == 0 || epoch <= upTo) && m.CloseCode() == wire.None {
			n++
		}
	}
	return n
}

func (s *Service) topicCounts(_ context.Context, _ wire.NodeID, q *countCall) (*countReply, error) {
	out := &countReply{}
	for _, t := range q.Topics {
		open := 0
		for m := range s.members(t) {
			if instance := m.Instance(t); instance != nil {
				open += instance.Open()
			}
		}
		out.Members, out.Open = append(out.Members, s.counted(t, q.UpTo)), append(out.Open, uint32(open))
	}
	return out, nil
}

// Groups includes every join that was acknowledged before the call.
func (s *Service) Groups(ctx context.Context, q admin.GroupQuery) (page admin.GroupPage, err error) {
	page.Next, page.Errors, err = s.topicPage(ctx, q, wire.TopicGroup, func(t wire.Topic, nodes []string, members, _ uint32) {
		page.Groups = append(page.Groups, admin.GroupRow{Group: t.Name, Tenant: t.Tenant, Nodes: nodes, Members: members})
	})
	return page, err
}

// Services includes every join that was acknowledged before the call.
func (s *Service) Services(ctx context.Context, q admin.GroupQuery) (page admin.ServicePage, err error) {
	page.Next, page.Errors, err = s.topicPage(ctx, q, wire.TopicService, func(t wire.Topic, nodes []string, members, open uint32) {
		page.Services = append(page.Services, admin.ServiceRow{
			Service: t.Name, Tenant: t.Tenant, Nodes: nodes, Instances: members, Open: open,
		})
	})
	return page, err
}

// holdersOf returns the nodes with members of a group. It includes every join that was acknowledged
// before the call.
func (s *Service) holdersOf(ctx context.Context, t wire.Topic) ([]raftfsm.Node, error) {
	if err := s.fresh(ctx, "who is in "+t.Name); err != nil {
		return nil, err
	}
	return s.nodesOf(s.Table.Holders(t, nil)), nil
}

// GroupMembers includes every join that was acknowledged before the call.
func (s *Service) GroupMembers(ctx context.Context, t wire.Topic, q admin.GroupQuery) (admin.GroupMembers, error) {
	if q.Lasting {
		return s.persistentMembers(ctx, t, q)
	}
	out := admin.GroupMembers{Group: t.Name, Tenant: t.Tenant}
	nodes, err := s.holdersOf(ctx, t)
	if err != nil {
		return out, err
	}
	call := membersCall{Group: t, After: q.Cursor, Limit: q.Limit + 1, UpTo: s.Table.LatestEpoch()}
	count, known := s.memberCounts.take(t, q.Cursor)
	call.Uncounted = known
	replies, errs := askAll[membersReply](ctx, s, nodes, wire.CallGroupMembers, call)
	out.Errors = failures(nodes, errs)
	for i, r := range replies {
		if !known {
			count.members += r.Count
		}
		for _, id := range r.Clients {
			out.Members = append(out.Members, admin.GroupMember{Client: id, Node: nodes[i].Name})
		}
	}
	slices.SortFunc(out.Members, func(x, y admin.GroupMember) int {
		return cmp.Or(strings.Compare(x.Client, y.Client), strings.Compare(x.Node, y.Node))
	})
	out.Members = s.eachClientOnce(t.Tenant, out.Members)
	out.Count = max(count.members, uint32(len(out.Members))) // the list also has those who have logged in during the call
	if len(out.Members) > q.Limit {
		out.Members = out.Members[:q.Limit]
		out.Next = out.Members[q.Limit-1].Client
	}
	if out.Next != "" && len(out.Errors) == 0 {
		s.memberCounts.keep(t, out.Next, count)
	}
	return out, nil
}

// eachClientOnce takes a sorted list. Two nodes may both have named a client that moves, and the routing table decides
// between them.
func (s *Service) eachClientOnce(tenant string, members []admin.GroupMember) []admin.GroupMember {
	once := members[:0]
	for _, m := range members {
		if last := len(once) - 1; last < 0 || once[last].Client != m.Client {
			once = append(once, m)
		} else if route, ok := s.Table.Lookup(wire.ClientID{Tenant: tenant, ID: m.Client}); ok && s.Table.NameOf(route.Node) == m.Node {
			once[last] = m
		}
	}
	return once
}

func (s *Service) membersHere(_ context.Context, _ wire.NodeID, q *membersCall) (*membersReply, error) {
	here := s.Host.Topics()
	if here == nil {
		return &membersReply{}, nil
	}
	ids, _ := here.Page(q.Group, q.After, min(max(q.Limit, 0), admin.MaxPage+1))
	if q.Uncounted {
		return &membersReply{Clients: ids}, nil
	}
	return &membersReply{Count: s.counted(q.Group, q.UpTo), Clients: ids}, nil
}

// CloseGroup removes all but lasting members. Clients may join again. It may be repeated.
func (s *Service) CloseGroup(ctx context.Context, t wire.Topic, reason string) (admin.GroupClosed, error) {
	out := admin.GroupClosed{Group: t.Name, Tenant: t.Tenant}
	nodes, err := s.holdersOf(ctx, t)
	if err != nil {
		return out, err
	}
	replies, errs := askAll[closeReply](ctx, s, nodes, wire.CallCloseGroup, closeCall{Group: t, Reason: reason})
	out.Errors = failures(nodes, errs)
	for _, r := range replies {
		out.Count += r.Count
	}
	return out, nil
}

func (s *Service) closeHere(_ context.Context, _ wire.NodeID, q *closeCall) (*closeReply, error) {
	here := s.Host.Topics()
	if here == nil {
		return &closeReply{}, nil
	}
	return &closeReply{Count: uint32(here.Clear(q.Group, wire.GroupClosed, q.Reason))}, nil
}
