package api

import (
	"cmp"
	"slices"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// maxHolders limits the holders in a node's details.
const maxHolders = 20

func holderOf(id wire.ClientID) admin.Holder { return admin.Holder{Client: id.ID, Tenant: id.Tenant} }

// holders returns the number of slots at this node, and the connections that carry the most.
func (s *Service) holders() (slots uint32, largest []admin.HolderSlots) {
	var all []admin.HolderSlots
	for _, holder := range s.Gateway.Holders() {
		n, _ := holder.Slots()
		slots += uint32(n)
		all = append(all, admin.HolderSlots{Holder: holderOf(holder.Client()), Addr: holder.RemoteAddr(), Slots: uint32(n)})
	}
	slices.SortFunc(all, func(a, b admin.HolderSlots) int {
		return cmp.Or(cmp.Compare(b.Slots, a.Slots), cmp.Compare(a.Holder.Client, b.Holder.Client))
	})
	return slots, all[:min(len(all), maxHolders)]
}
