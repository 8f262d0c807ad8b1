// Package storetest has what the tests of all stores share.
package storetest

import (
	"fmt"
	"math/rand/v2"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// chatter makes random ops that users could want.
type chatter struct {
	*rand.Rand
	ids [4]uint64 // the highest of each user
}

// Chatter returns a source of random ops.
func Chatter(r *rand.Rand) func() store.Op { return (&chatter{Rand: r}).op }

func (r *chatter) op() store.Op {
	from := r.IntN(len(r.ids))
	o := store.Op{
		Kind: store.Send, From: fmt.Sprintf("u%d", from),
		To: store.Address{Name: fmt.Sprintf("u%d", r.IntN(len(r.ids)))}, Seq: store.Seq(r.IntN(40)),
	}
	if r.IntN(3) == 0 {
		o.To = store.Address{Kind: wire.ToGroup, Name: "g"}
	}
	switch n := r.IntN(100); {
	case n < 70:
		o.Sender, o.ID = uint64(from+1), r.ids[from]+1+r.Uint64N(3)
		if r.IntN(5) == 0 && r.ids[from] > 0 { // repeated, or overtaken
			o.ID = 1 + r.Uint64N(r.ids[from])
		}
		r.ids[from] = max(r.ids[from], o.ID)
		o.Payload = fmt.Appendf(nil, "%0*d", r.IntN(400), o.ID)
		if r.IntN(9) == 0 {
			o.Refs = []store.Ref{{Kind: o.To.Kind, To: o.To.Name, Seq: uint64(o.Seq)}}
		}
	case n < 80:
		o.Kind = store.Read
	case n < 86:
		o.Kind = store.Recall
	case n < 92:
		o.Kind, o.To = store.Join, store.Address{Kind: wire.ToGroup, Name: "g"}
	case n < 95:
		o.Kind, o.To = store.Leave, store.Address{Kind: wire.ToGroup, Name: "g"}
	case n < 97:
		o.Kind = store.Forget
	case n < 98:
		o.Kind = store.Expire
	case n < 99:
		o.Kind, o.Seq = store.Renew, store.Seq(r.IntN(3))
	default:
		o.Kind = store.Pushed
	}
	return o
}
