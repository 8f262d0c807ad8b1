package mqttstate

import (
	"strings"

	"imroute/node/internal/base/filter"
)

// Stamp changes whenever the filters that queue messages may have changed.
type Stamp struct {
	Copy    uint64 `cbor:"1,keyasint,omitempty"` // see News
	Changes uint64 `cbor:"2,keyasint,omitempty"`
}

// Stamp returns the present one.
func (l *State) Stamp() (stamp Stamp, err error) {
	err = l.readPart(roster, func(*totals) {
		stamp = Stamp{l.copy, l.refiltered}
	})
	return stamp, err
}

// Summary returns a summary that excludes no topic that is Wanted.
func (l *State) Summary() (summary filter.Summary, stamp Stamp, err error) {
	filters := map[string][]string{}
	err = l.readPart(roster, func(*totals) {
		stamp = Stamp{l.copy, l.refiltered}
		for tenant, x := range l.tenants {
			filters[tenant] = x.queueing()
		}
	})
	if err != nil {
		return nil, Stamp{}, err
	}
	var keys []filter.Key // batches need not wait for the hashes
	for tenant, names := range filters {
		for _, name := range names {
			if !strings.HasPrefix(name, inboxPrefix) {
				keys = filter.AppendKeys(keys, tenant, name)
			}
		}
	}
	return filter.NewSummary(keys), stamp, nil
}

// queueing returns the filters that have a subscription with a QoS above 0.
func (x *index) queueing() []string {
	names := make([]string, 0, x.filters.Len())
	for name, a := range x.filters.All() {
		if a.queued > 0 {
			names = append(names, name)
		}
	}
	return names
}

// countQueued changes audience.queued.
func (l *State) countQueued(a *audience, change int) {
	if a.queued == 0 || a.queued+change == 0 {
		l.refiltered++
	}
	a.queued += change
}

// Queues reports whether a Publish may queue anything for the subscription.
func (s *Subscription) Queues() bool { return s.QoS > 0 && !strings.HasPrefix(s.Filter, inboxPrefix) }
