package api

import (
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/telemetry/refusal"
)

// viewReply is a node's answer to a viewCall.
type viewReply struct {
	admin.RouteView
	Last []refusal.Record `cbor:"last,omitempty"`
}

// incidentsWait is short, because a node that is gone must not hold up each look-up of an absent client.
const incidentsWait = 500 * time.Millisecond

// remembered returns the last refusals of a client on this node, and the end of its last session.
func (s *Service) remembered(c wire.ClientID) []refusal.Record {
	return s.Gateway.Refusals().Last(c)
}

// incidents asks all nodes what they remember of a client. A node that does not answer is left out.
// A look-up that has already waited for an election gives the former leader less time.
func (s *Service) incidents(ctx context.Context, c wire.ClientID, waited time.Duration) (all []admin.Incident) {
	ctx, cancel := context.WithTimeout(ctx, min(incidentsWait, max(3*incidentsWait-waited, incidentsWait/4)))
	defer cancel()
	nodes := s.upNodes()
	replies, _ := allnodes.Call[viewReply](ctx, s.ask, nodes, wire.CallView, viewCall{Client: c})
	for i, r := range replies {
		all = append(all, incidentsOf(nodes[i].Name, r.Last, s.now())...)
	}
	return latest(all)
}

func incidentsOf(node string, records []refusal.Record, answered time.Time) (out []admin.Incident) {
	for _, r := range records {
		out = append(out, admin.Incident{
			What: r.What, At: answered.Add(-r.Age).UTC().Truncate(time.Millisecond), Node: node, Client: r.Client,
			Addr: r.Remote, To: r.Target, Code: r.Code, Reason: r.Code.String(), Text: r.Text, Holder: holderOf(r.Holder),
		})
	}
	return out
}

// latest returns the last incident of each kind, the newest first.
func latest(all []admin.Incident) (out []admin.Incident) {
	slices.SortStableFunc(all, func(a, b admin.Incident) int { return b.At.Compare(a.At) })
	for _, in := range all {
		if !slices.ContainsFunc(out, func(newer admin.Incident) bool { return newer.What == in.What }) {
			out = append(out, in)
		}
	}
	return out
}
