package coordinator

import (
	"maps"
	"slices"
	"sync"

	"imroute/mesh/wire"
)

// localDevices knows the ids of the form user/device that have a session on this node. The table
// cannot tell, because a follower may apply a login after the client's welcome. The zero value is
// ready, and safe for concurrent use.
type localDevices struct {
	mu       sync.Mutex
	sessions map[wire.ClientID]map[string]int // by user and id; two overlap during a takeover
}

// count adds to the number of an id's sessions.
func (d *localDevices) count(id wire.ClientID, change int) {
	user := wire.ClientID{Tenant: id.Tenant, ID: id.User()}
	if user == id {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.sessions == nil {
		d.sessions = map[wire.ClientID]map[string]int{}
	}
	ids := d.sessions[user]
	if ids == nil {
		ids = map[string]int{}
		d.sessions[user] = ids
	}
	ids[id.ID] += change
	if ids[id.ID] <= 0 {
		delete(ids, id.ID)
	}
	if len(ids) == 0 {
		delete(d.sessions, user)
	}
}

// of returns the ids of a user's devices.
func (d *localDevices) of(user wire.ClientID) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	ids := d.sessions[user]
	if ids == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(ids))
}
