package mqttclienttest

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/mqtt/packet"
)

// Clients do not repeat a subscription that a SUBACK has refused.
func TestCrowdedJoinHookRefusesNoSubscription(t *testing.T) {
	stuck := make(chan struct{})
	defer close(stuck)
	c := start(t, 1, func(cfg *node.Config) {
		cfg.Hooks.Timeout, cfg.Hooks.OnFailure = 10*time.Millisecond, "allow"
		cfg.Hooks.BeforeJoin = func(context.Context, node.PendingJoin) error {
			<-stuck
			return nil
		}
	})
	d := c.device(t, 0, hello("device"))
	p := &packet.Subscribe{PacketID: d.NewID()}
	for i := range 300 { // more than the hook takes at once
		p.Subscriptions = append(p.Subscriptions, packet.Subscription{Filter: fmt.Sprint("plant/", i)})
	}
	d.Send(p)
	d.ExpectClose(packet.ServerBusy)
}

func TestManyEndedWatchesLeaveRoomForOthers(t *testing.T) {
	d := start(t, 1, nil).device(t, 0, hello("device"))
	for round := range 2 {
		var p packet.Subscribe
		var filters []string
		for i := range wire.MaxWatches * 3 / 4 {
			filters = append(filters, fmt.Sprintf("$presence/user-%d-%d", round, i))
			p.Subscriptions = append(p.Subscriptions, packet.Subscription{Filter: filters[i]})
		}
		for i, reason := range d.TrySubscribe(p).Reasons {
			if reason.Failed() {
				t.Fatalf("%s: %v", filters[i], reason)
			}
		}
		d.Unsubscribe(filters...)
	}
}

func TestJoinHookThatTakesOneCallAtATime(t *testing.T) {
	var busy sync.Mutex
	swamped := make(chan struct{})
	noteSwamped := sync.OnceFunc(func() { close(swamped) })
	c := start(t, 1, func(cfg *node.Config) {
		cfg.Hooks.BeforeJoin = func(ctx context.Context, _ node.PendingJoin) error {
			if !busy.TryLock() {
				noteSwamped()
				return context.DeadlineExceeded
			}
			defer busy.Unlock()
			select {
			case <-swamped:
			case <-ctx.Done():
			}
			return nil
		}
	})
	var all packet.Subscribe
	for i := range 50 {
		all.Subscriptions = append(all.Subscriptions, packet.Subscription{Filter: fmt.Sprint("plant/", i)})
	}
	for _, reason := range c.device(t, 0, hello("device")).TrySubscribe(all).Reasons {
		expect(t, "reason", reason, packet.Success)
	}
}
