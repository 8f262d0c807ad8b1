package ondemand

import "imroute/mesh/wire"

// Any user can open the ids of a public kind, and each stays open for minutes. Without a limit, one user could fill all
// instances, and every other call to a new id would fail. So an instance counts its ids by the user whose message has
// opened them, and gives each user a tenth of its limit.

// Openers has those counts for one instance. Its zero value is ready, and its owner guards it.
type Openers struct{ ids map[string]int }

// Add counts the id of a start, unless its user has used up their share of the limit. After true, Remove must follow
// when the start has failed or the id has ended.
func (o *Openers) Add(user string, limit int) bool {
	switch {
	case user == "":
		return true
	case o.ids[user] >= max(limit/10, 1):
		return false
	case o.ids == nil:
		o.ids = map[string]int{}
	}
	o.ids[user]++
	return true
}

// Remove undoes Add.
func (o *Openers) Remove(user string) {
	if o.ids[user] > 1 {
		o.ids[user]--
	} else {
		delete(o.ids, user)
	}
}

var errShareUsed = wire.Errorf(wire.Overloaded, "this user has opened a tenth of the ids that this kind may have: "+
	"wait until some are idle, raise the kind's limit, or name the ids in the token's send list")
