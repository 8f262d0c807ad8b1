package embedded

import "imroute/node/internal/store"

// Repeats reports whether an op is a message whose sender has reached its id. Applying it stores
// nothing, and finds the first answer. It is false if the copy cannot be read.
func (g *Group) Repeats(o *store.Op) bool {
	if o.Kind != store.Send || g.machine.enter() != nil {
		return false
	}
	var err error
	defer g.machine.leave(&err)
	row, err := g.machine.state.get(key(rowSender, nil, o.Sender))
	return err == nil && row != nil && o.ID <= number(row, 1)
}
