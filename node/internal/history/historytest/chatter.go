// Package historytest has what the tests of all stores share.
package historytest

import (
	"fmt"
	"math/rand/v2"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
)

// chatter makes random ops that users could want.
type chatter struct {
	*rand.Rand
	ids [4]uint64 // the highest of each user
}

// Chatter returns a source of random ops.
func Chatter(r *rand.Rand) func() history.Op { return (&chatter{Rand: r}).op }

func (r *chatter) op() history.Op {
	from := r.IntN(len(r.ids))
	o := history.Op{
		Kind: history.Send, From: fmt.Sprintf("u%d", from),
		To: history.Address{Name: fmt.Sprintf("u%d", r.IntN(len(r.ids)))}, Seq: history.Seq(r.IntN(40)),
	}
	if r.IntN(3) == 0 {
		o.To = history.Address{Kind: wire.ToGroup, Name: "g"}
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
			o.Refs = []history.Ref{{Kind: o.To.Kind, To: o.To.Name, Seq: uint64(o.Seq)}}
		}
	case n < 80:
		o.Kind = history.Read
	case n < 86:
		o.Kind = history.Recall
	case n < 92:
		o.Kind, o.To = history.Join, history.Address{Kind: wire.ToGroup, Name: "g"}
	case n < 95:
		o.Kind, o.To = history.Leave, history.Address{Kind: wire.ToGroup, Name: "g"}
	case n < 97:
		o.Kind = history.Forget
	case n < 98:
		o.Kind = history.Expire
	case n < 99:
		o.Kind, o.Seq = history.Renew, history.Seq(r.IntN(3))
	default:
		o.Kind = history.Pushed
	}
	return o
}
