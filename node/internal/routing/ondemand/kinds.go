package ondemand

import (
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// This file decides which kind opens an id. The longest recorded prefix does, whether or not an instance announces that
// kind at the moment. Otherwise order-* would open the ids of order-mail-* during each restart of the latter.

const (
	// InstanceWait is how long a call waits for a kind that has no instance, as during a restart.
	InstanceWait = 30 * time.Second
	instancePoll = 50 * time.Millisecond
)

// KindOf returns the kind to which an id or its user belongs.
func (s *Starter) KindOf(id wire.ClientID) (raftfsm.IDKind, bool) {
	recorded, found := s.cfg.Table.IDKinds().Of(id)
	if id.Tenant != "" || s.cfg.Table.FeatureLevel() >= raftfsm.ProgramFeatureLevel {
		return recorded, found
	}
	// A node of release 0.10.0 announces a kind before it records it, and records none in development mode.
	user := id.User()
	announcing := kindUser + user[:min(len(user), raftfsm.MaxIDKindPrefix)]
	for ; len(announcing) > len(kindUser)+len(recorded.Prefix); announcing = announcing[:len(announcing)-1] {
		if instances := s.cfg.Table.Devices(wire.ClientID{ID: announcing}, nil); len(instances) > 0 {
			return KindOfInstance(instances[0].Client)
		}
	}
	return recorded, found
}

// openedBy returns the kind that opens an id on demand.
func (s *Starter) openedBy(id wire.ClientID) (raftfsm.IDKind, bool) {
	if !startable(id.ID) {
		return raftfsm.IDKind{}, false
	}
	kind, ok := s.KindOf(id)
	return kind, ok && !kind.SelfHeld
}

// OnDemand reports whether a call to an id waits for a start if nobody holds the id.
func (s *Starter) OnDemand(id wire.ClientID) bool {
	_, ok := s.openedBy(id)
	return ok
}

// onDemandInstances returns the instances of a kind that open ids on demand.
func (s *Starter) onDemandInstances(kind raftfsm.IDKind) []raftfsm.Device {
	return slices.DeleteFunc(InstancesOf(s.cfg.Table, kind), func(d raftfsm.Device) bool {
		declared, _ := KindOfInstance(d.Client)
		return declared.SelfHeld
	})
}

// awaitInstance returns nil once a kind has an instance. It gives up a little before ctx ends, so that the caller
// learns the cause instead of a time-out.
func (s *Starter) awaitInstance(ctx context.Context, kind raftfsm.IDKind, stop <-chan struct{}) *wire.Error {
	wait := InstanceWait
	if deadline, ok := ctx.Deadline(); ok {
		left := time.Until(deadline)
		wait = min(wait, left-min(left/10, time.Second))
	}
	for end := clock.Now() + wait; len(s.onDemandInstances(kind)) == 0; {
		left := end - clock.Now()
		if left <= 0 {
			return errNoInstance(kind)
		}
		select {
		case <-time.After(min(left, instancePoll)):
		case <-stop:
			return errAgain
		case <-ctx.Done():
			return errAgain
		}
	}
	return nil
}

func errNoInstance(kind raftfsm.IDKind) *wire.Error {
	return wire.Errorf(wire.Unavailable, "no instance of the kind %q is running: start its program, "+
		"or give the kind up with `imctl kind remove`", kind.Pattern())
}
