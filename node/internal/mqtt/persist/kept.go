package persist

import (
	"slices"

	"imroute/node/internal/store/mqttstate"
)

// The store gives a message of a conversation to each share that has a stored member. Only the routing
// table knows the other shares, so the sender's node serves those afterwards.

// offer is such a message, while its node asks which shares are left.
type offer struct {
	tenant string
	group  string // empty, unless it is private
	shares []string
	cost   int64
	serve  func(shares []string)
}

// SharesLeft calls serve with those shares, given by their rows, that have no stored member who may read
// a group. If the writer does not answer, these are all: a message with QoS 1 may come twice. size is the
// memory that serve holds. SharesLeft does not block, and serve must not.
func (st *Store) SharesLeft(tenant, group string, shares []string, size int, serve func(shares []string)) {
	if !st.cfg.Policy.ForMembers(tenant, group) {
		group = ""
	}
	o := &offer{tenant, group, shares, int64(messageCost + size), serve}
	if st.offered.Add(o.cost) > jobBytes || st.offers.Add(o) != nil {
		st.offered.Add(-o.cost)
		serve(shares)
	}
}

func (o *offer) question(row string) mqttstate.ShareQuestion {
	return mqttstate.ShareQuestion{Tenant: o.tenant, Row: row, Group: o.group}
}

func (st *Store) settleOffers(offers []*offer) {
	var asked []mqttstate.ShareQuestion
	index := map[mqttstate.ShareQuestion]int{}
	for _, o := range offers {
		for _, row := range o.shares {
			share := o.question(row)
			if _, known := index[share]; !known {
				index[share], asked = len(asked), append(asked, share)
			}
		}
	}
	r, err := st.ask(st.ctx, &question{HasMembers: asked})
	answered := err == nil && len(r.HasMembers) == len(asked)
	for _, o := range offers {
		st.offered.Add(-o.cost)
		o.serve(slices.DeleteFunc(o.shares, func(row string) bool {
			return answered && r.HasMembers[index[o.question(row)]]
		}))
	}
}
