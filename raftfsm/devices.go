package raftfsm

import (
	"cmp"
	"slices"
	"strings"

	"imroute/mesh/wire"
)

// MaxDevices bounds how many devices of one user are online. A user's devices are ids with the same
// part before "/". One more Register is answered OpOverloaded, from TopicFeatureLevel on. So
// everything that goes to all devices of a user is bounded.
const MaxDevices = 1000

// Device is a live route of a user. ID is the part of the client id after "/", or "" for the user's
// own id.
type Device struct {
	ID string
	Route
}

// Devices appends the live routes of a user to buf, by device id. The route of the id without a
// device comes first. The part of user.ID after "/" is ignored. There can be more than MaxDevices+1
// routes only if they registered before TopicFeatureLevel was agreed.
//
// Devices takes the read lock of one stripe and allocates the ids. It reads one page, or the user's
// own pages if there are many devices.
func (f *FSM) Devices(user wire.ClientID, buf []Device) []Device {
	user.ID = user.User()
	h, _ := f.hashKey().Client(user)
	n := stripeOf(h)
	mu := &f.stripes[n].RWMutex
	mu.RLock()
	list := f.table.devices(&f.table.stripes[n], user, h, buf)
	mu.RUnlock()
	slices.SortFunc(list[len(buf):], func(a, b Device) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// devices is Devices without sorting. user.ID has no device part.
func (t *Table) devices(s *stripe, user wire.ClientID, h uint64, list []Device) []Device {
	s.between(h, h, func(p page, off int) {
		c := p.client(off)
		o := &t.owners.list[p.owner(off)]
		if !o.live || !isDeviceOf(c, user) {
			return
		}
		d := Device{Route: o.route(user, p.value(off))}
		if len(c.ID) > len(user.ID) {
			d.Client.ID = strings.Clone(c.ID)
			d.ID = d.Client.ID[len(user.ID)+1:]
		}
		list = append(list, d)
	})
	return list
}

// isDeviceOf tells whether c is the user's own id or one of the user's devices. user.ID has no
// device part.
func isDeviceOf(c, user wire.ClientID) bool {
	n := len(user.ID)
	return len(c.ID) >= n && (len(c.ID) == n || c.ID[n] == '/') && c.ID[:n] == user.ID && c.Tenant == user.Tenant
}

// DeviceClass returns the device class that Settings.OnePerClass compares: the part of the id
// between "/" and the first ":" after it. It returns false for an id without a device.
func DeviceClass(c wire.ClientID) (class string, ok bool) {
	_, device, ok := strings.Cut(c.ID, "/")
	class, _, _ = strings.Cut(device, ":")
	return class, ok
}

// eachSibling calls f with every live row of another device of the same user.
func (t *Table) eachSibling(s *stripe, k key, f func(p page, off int, c wire.ClientID)) {
	user := wire.ClientID{Tenant: k.Tenant, ID: k.User()}
	s.between(k.h, k.h, func(p page, off int) {
		c := p.client(off)
		if isDeviceOf(c, user) && len(c.ID) > len(user.ID) && c.ID != k.ID && t.owners.list[p.owner(off)].live {
			f(p, off, c)
		}
	})
}

// clearFenced removes the row of another device in op's class if the proposer has fenced its epoch.
// That is safe even if the registration fails: no node delivers under a fenced epoch.
func (t *Table) clearFenced(s *stripe, k key, op *Op) (Route, bool) {
	if !t.Settings.OnePerClass || op.Kind != Register || op.Fenced == 0 {
		return Route{}, false
	}
	class, ok := DeviceClass(k.ClientID)
	if !ok {
		return Route{}, false
	}
	var gone Route
	var found bool
	t.eachSibling(s, k, func(p page, off int, c wire.ClientID) {
		if other, _ := DeviceClass(c); other == class && p.value(off).epoch == op.Fenced {
			gone, found = route(p, off, t.owners.list[p.owner(off)]), true
		}
	})
	if !found {
		return Route{}, false
	}
	old := makeKey(t.HashKey, gone.Client)
	pl, _ := s.find(old)
	t.removeRow(s, old, pl)
	return gone, true
}

// crowded checks a registration against the user's other devices. Code 0 means that they allow it.
// live says that the registration replaces a live row of the same client id.
func (t *Table) crowded(s *stripe, k key, live bool) OpResult {
	if t.FeatureLevel < TopicFeatureLevel || live && !t.Settings.OnePerClass {
		return OpResult{}
	}
	class, ok := DeviceClass(k.ClientID)
	if !ok {
		return OpResult{}
	}
	n := 0
	var holder Route // the lowest epoch, if there are several: all members must choose the same one
	t.eachSibling(s, k, func(p page, off int, c wire.ClientID) {
		n++
		if !t.Settings.OnePerClass {
			return
		}
		if other, _ := DeviceClass(c); other == class && (holder.Epoch == 0 || p.value(off).epoch < holder.Epoch) {
			holder = route(p, off, t.owners.list[p.owner(off)])
		}
	})
	switch {
	case holder.Epoch != 0:
		code := OpClassHeld
		if t.Settings.Duplicate == DuplicateReject {
			code = OpRejected
		}
		return OpResult{Code: code, Epoch: holder.Epoch, Node: holder.Node, Incarnation: holder.Incarnation, HolderSession: holder.Session, HolderClient: holder.Client}
	case !live && n >= MaxDevices:
		return OpResult{Code: OpOverloaded}
	}
	return OpResult{}
}
