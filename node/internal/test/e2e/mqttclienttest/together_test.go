package mqttclienttest

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"imroute/node"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/wait"
)

func subscribeTo(id uint16, filters ...string) *packet.Subscribe {
	p := &packet.Subscribe{PacketID: id}
	for _, f := range filters {
		p.Subscriptions = append(p.Subscriptions, packet.Subscription{Filter: f, QoS: 1})
	}
	return p
}

func TestSubscriptionsTogether(t *testing.T) {
	var asking atomic.Int64
	decide := make(chan struct{})
	c := start(t, 1, func(cfg *node.Config) {
		cfg.Hooks.Timeout = mqtttest.Timeout
		cfg.Hooks.BeforeJoin = func(ctx context.Context, j node.PendingJoin) error {
			if strings.HasPrefix(j.Group, "slow/") {
				asking.Add(1)
				select {
				case <-decide:
				case <-ctx.Done():
				}
			}
			if strings.HasSuffix(j.Group, "/secret") {
				return node.Refusal("not this one")
			}
			return nil
		}
	})

	t.Run("packets keep their order", func(t *testing.T) {
		d := c.device(t, 0, persistent("ordered"))
		d.Send(subscribeTo(1, "slow/a", "slow/secret", "slow/b"), subscribeTo(2, "c"),
			&packet.Unsubscribe{PacketID: 3, Filters: []string{"slow/a", "c", "slow/secret"}}, subscribeTo(4, "c"))
		wait.Until(t, "three calls of the hook at once", func() bool { return asking.Load() == 3 })
		d.Ping()
		for _, topic := range []string{"slow/a", "slow/secret", "slow/b", "c"} {
			d.Send(&packet.Publish{Topic: topic, Payload: []byte("x")})
		}
		close(decide)
		expect(t, "first answer", fmt.Sprintf("%d", d.Next().(*packet.Suback).Reasons), "[1 135 1]")
		expect(t, "second answer", d.Next().(*packet.Suback).PacketID, 2)
		expect(t, "third answer", fmt.Sprintf("%d", d.Next().(*packet.Unsuback).Reasons), "[0 0 17]")
		expect(t, "fourth answer", d.Next().(*packet.Suback).PacketID, 4)
		d.Take("slow/b", "x")
		d.Take("c", "x")
		d.Disconnect()
		c.device(t, 0, persistent("ordered"))
		expect(t, "calls of the hook after a reconnect", asking.Load(), 4)
	})

	t.Run("a client leaves without waiting", func(t *testing.T) {
		d := c.device(t, 0, persistent("hasty"))
		d.Send(subscribeTo(1, "hasty/1"), subscribeTo(2, "hasty/2"))
		d.Disconnect()
		c.device(t, 0, hello("sender")).Publish("hasty/2", "queued", 1)
		c.device(t, 0, persistent("hasty")).Take("hasty/2", "queued")
	})

	t.Run("retained messages fill several replies", func(t *testing.T) {
		d, payload := c.device(t, 0, hello("reader")), strings.Repeat("x", 60<<10)
		var topics []string
		for i := range 60 {
			topics = append(topics, fmt.Sprint("large/", i))
			d.PublishWith(packet.Publish{Topic: topics[i], Payload: []byte(payload), QoS: 1, Retain: true})
		}
		d.Send(subscribeTo(1, topics...), subscribeTo(2, topics[0]))
		for _, topic := range append(topics, topics[0]) {
			d.Take(topic, payload)
		}
	})
}
