package faults

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

// awayFor is longer than a node keeps the rows of a client that has left.
const awayFor = 3 * time.Second

func TestRoundTripsOfSessions(t *testing.T) {
	withTrips(t, func(r *trips) {
		r.connect(r.other, "keeper", false).PublishWith(packet.Publish{Topic: "state", Payload: []byte("on"), QoS: 1, Retain: true})
		for turn := range 7 {
			r.countDevice(fmt.Sprint("device-", turn))
			r.countUser(fmt.Sprint("user-", turn))
		}
		r.atMost("clean CONNECT", 3)
		r.atMost("first persistent CONNECT", 5)
		r.atMost("first subscription", 4)
		r.atMost("reconnect", 5)
		r.atMost("login", 2)
		r.atMost("login after a logout", 3)
		r.atMost("join", 3)
		r.atMost("50 joins", 6)
	})
}

func (r *trips) countDevice(id string) {
	var c *mqtttest.Client
	r.rest()
	r.count("clean CONNECT", func() { c = r.connect(r.far, id, false) })
	c.Disconnect()
	r.rest()
	r.count("first persistent CONNECT", func() { c = r.connect(r.far, id, true) })
	r.count("first subscription", func() { c.Subscribe(id+"/set", 1) })
	subscribeAll(r.t, c, filtersOf(id, 10), 10)
	c.Disconnect()
	time.Sleep(awayFor)
	r.count("reconnect", func() { c = r.connect(r.far, id, true) })
	other := r.connect(r.other, "other", false)
	other.Publish(id+"/set", "live", 0)
	c.Take(id+"/set", "live")
	other.Disconnect()
	c.Disconnect()
}

func (r *trips) countUser(id string) {
	var c *client.Client
	login := func() {
		var err error
		c, err = client.Dial(r.ctx, client.Config{Addrs: []string{r.c.Nodes[r.far].ClientTCP}, Client: id, DialContext: r.net.DialContext})
		if err != nil {
			r.t.Fatal(err)
		}
	}
	join := func(group string) {
		if err := c.Join(r.ctx, group); err != nil {
			r.t.Error(err)
		}
	}
	r.rest()
	r.count("login", login)
	_ = c.Close(r.ctx)
	time.Sleep(roundTrip / 100)
	r.count("login after a logout", login)
	r.count("join", func() { join(id) })
	r.count("50 joins", func() {
		var joins sync.WaitGroup
		for i := range 50 {
			joins.Go(func() { join(fmt.Sprint(id, "-", i)) })
		}
		joins.Wait()
	})
	_ = c.Close(r.ctx)
}

// The limits allow for QUIC's congestion window, and for a first packet that travels alone.
func TestRoundTripsOfManyFilters(t *testing.T) {
	withTrips(t, func(r *trips) {
		keeper := r.connect(r.other, "keeper", false)
		for _, persistent := range []bool{false, true} {
			for _, perPacket := range []int{500, 1} {
				id := fmt.Sprintf("persistent-%v-by-%d", persistent, perPacket)
				filters := filtersOf(id, 500)
				for i := 0; i < len(filters); i += 10 {
					keeper.PublishWith(packet.Publish{Topic: filters[i], Payload: []byte("on"), QoS: 1, Retain: true})
				}
				c := r.connect(r.far, id, persistent)
				r.count(id+" subscribes", func() { subscribeAll(r.t, c, filters, perPacket) })
				for i := 0; i < len(filters); i += 10 {
					c.Take(filters[i], "on")
				}
				r.atMost(id+" subscribes", 24)
				if persistent {
					c.Disconnect()
					time.Sleep(awayFor)
					r.count(id+" returns", func() { c = r.connect(r.far, id, true) })
					r.atMost(id+" returns", 16)
				}
				r.count(id+" unsubscribes", func() { unsubscribeAll(c, filters, perPacket) })
				r.atMost(id+" unsubscribes", 16)
				c.Disconnect()
			}
		}
	})
}

func filtersOf(id string, n int) (filters []string) {
	for i := range n {
		filters = append(filters, fmt.Sprintf("%s/%d%s", id, i, []string{"/set", "/#"}[i%2]))
	}
	return filters
}

// subscribeAll sends all packets and a PINGREQ without waiting, and checks the order of the answers.
func subscribeAll(t *testing.T, c *mqtttest.Client, filters []string, perPacket int) {
	var ids []uint16
	for ; len(filters) > 0; filters = filters[perPacket:] {
		p := &packet.Subscribe{PacketID: c.NewID()}
		for _, f := range filters[:perPacket] {
			p.Subscriptions = append(p.Subscriptions, packet.Subscription{Filter: f, QoS: 1})
		}
		ids = append(ids, p.PacketID)
		c.Send(p)
	}
	c.Ping()
	if len(c.Pending()) > 0 {
		t.Error("PINGRESP has waited for a SUBACK")
	}
	for _, id := range ids {
		ack := c.Expect(packet.SUBACK).(*packet.Suback)
		if ack.PacketID != id || len(ack.Reasons) != perPacket || ack.Reasons[perPacket-1] != 1 {
			t.Fatalf("packet %d is answered with %s", id, mqtttest.Describe(ack))
		}
	}
}

func unsubscribeAll(c *mqtttest.Client, filters []string, perPacket int) {
	for i := 0; i < len(filters); i += perPacket {
		c.Send(&packet.Unsubscribe{PacketID: c.NewID(), Filters: filters[i : i+perPacket]})
	}
	for range len(filters) / perPacket {
		c.Expect(packet.UNSUBACK)
	}
}
