package mqtt

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/mqtt/packet"
)

// Calls of the join hook that run beside the one that each connection may always have. The node's limit is well
// below that of the hook, which refuses calls that wait too long.
const (
	extraHookCalls        = 31
	extraHookCallsPerNode = 96
)

// hookRest is how long each connection makes one call at a time after the join hook was swamped.
const hookRest = 5 * time.Minute

// permitAll records in each attempt why the client may not have it. An error that ends the connection also
// stands for the attempts that nobody has asked about yet.
//
// A hook with one thread answers the first of many calls, and is too late for the others. Those are repeated one
// at a time.
func (c *conn) permitAll(attempts []*attempt) {
	if at := c.server.hookSwamped.Load(); at != nil && time.Since(*at) < hookRest {
		c.permitTogether(attempts, 0)
		return
	}
	c.permitTogether(attempts, extraHookCalls)
	var late []*attempt
	for _, a := range attempts {
		if a.why != nil && a.why.Code == wire.Busy {
			late = append(late, a)
		}
	}
	if len(late) == 0 || len(late) == len(attempts) { // the hook keeps up, or is down
		return
	}
	c.server.hookSwamped.Store(new(time.Now()))
	for _, a := range late {
		a.why = nil
	}
	c.permitTogether(late, 0)
}

// permitTogether is one pass of permitAll, with so many calls beside the first.
func (c *conn) permitTogether(attempts []*attempt, extraCalls int) {
	var next atomic.Int64
	var fatal atomic.Pointer[wire.Error]
	work := func() {
		for i := int(next.Add(1)) - 1; i < len(attempts); i = int(next.Add(1)) - 1 {
			if c.host.CloseCode() != wire.None {
				fatal.CompareAndSwap(nil, errEnded)
			}
			a := attempts[i]
			if a.why == nil {
				a.why = fatal.Load()
			}
			if a.why == nil {
				a.why = c.permit(a.sub)
			}
			if a.fatal() != nil {
				fatal.CompareAndSwap(nil, a.why)
			}
		}
	}
	var extra sync.WaitGroup
	for range min(len(attempts)-1, extraCalls) {
		if !c.node.ScreensJoins() || !c.server.hookCalls.TryAcquire(1) {
			break
		}
		extra.Go(func() {
			defer c.server.hookCalls.Release(1)
			work()
		})
	}
	work()
	extra.Wait()
}

// permit returns why the client may not have a subscription, or nil.
func (c *conn) permit(sub *subscription) *wire.Error {
	if slices.Contains(c.server.RefuseFilters, sub.Filter) {
		return errRefusedFilter
	}
	if why := c.screenByACL(sub); why != nil {
		return why
	}
	if !isReserved(sub.Filter) {
		return c.node.PermitSubscribe(sub.Filter)
	}
	own := c.host.Client()
	plain := sub.Share == "" && !packet.HasWildcard(sub.Filter)
	if id, ok := strings.CutPrefix(sub.Filter, presencePrefix); ok {
		if !plain || (wire.ClientID{ID: id}).Validate() != nil {
			return wire.Errorf(wire.Forbidden, "want %sID with one client or user, without wildcards and not shared", presencePrefix)
		}
		return nil // the watch decides
	}
	if !plain || sub.Filter != directPrefix+own.ID && sub.Filter != directPrefix+own.User() {
		return wire.Errorf(wire.Forbidden, "this client may subscribe only to its own messages, %s%s", directPrefix, own.ID)
	}
	return nil
}
