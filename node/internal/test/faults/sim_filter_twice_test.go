package faults

import (
	"fmt"
	"testing"
	"time"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

// subscriptionPairs returns a filter twice, with each combination of QoS and Retain Handling.
func subscriptionPairs(filter string) (pairs [][]packet.Subscription) {
	var all []packet.Subscription
	for qos := range byte(3) {
		for handling := range packet.SendNoRetained + 1 {
			all = append(all, packet.Subscription{Filter: filter, QoS: qos, RetainHandling: handling})
		}
	}
	for _, first := range all {
		for _, second := range all {
			pairs = append(pairs, []packet.Subscription{first, second})
		}
	}
	return pairs
}

// retainedRequests returns how many of the subscriptions ask for the retained messages, and their highest QoS.
// Only the first subscription is new.
func retainedRequests(subs []packet.Subscription) (count int, qos byte) {
	for i, s := range subs {
		if s.RetainHandling == packet.SendRetained || s.RetainHandling == packet.SendRetainedIfNew && i == 0 {
			count, qos = count+1, max(qos, s.QoS)
		}
	}
	return count, qos
}

// A SUBSCRIBE with several filters counts as a sequence of SUBSCRIBEs (MQTT-3.8.4-5). So each retained
// message arrives if either subscription asks for it, and twice only if both do.
func TestFilterTwiceInOneSubscribe(t *testing.T) {
	withTrips(t, func(r *trips) {
		remote := r.connect(r.other, "remote", false)
		topics := []string{"lamps/0", "lamps/1", "lamps/2"}
		for qos, topic := range topics {
			remote.PublishWith(packet.Publish{Topic: topic, Payload: []byte("on"), QoS: byte(qos), Retain: true})
		}
		pairs := subscriptionPairs("lamps/+")
		for _, persistent := range []bool{false, true} {
			clients := make([]*mqtttest.Client, len(pairs))
			for i := range pairs {
				clients[i] = r.dashboard(fmt.Sprint("dashboard", persistent, i), persistent)
			}
			for i, pair := range pairs {
				clients[i].TrySubscribe(packet.Subscribe{Subscriptions: pair})
			}
			time.Sleep(time.Second) // of virtual time
			for i, pair := range pairs {
				requests, qos := retainedRequests(pair)
				copies := map[string]int{}
				for clients[i].Ping(); len(clients[i].Pending()) > 0; {
					p := clients[i].Receive()
					copies[p.Topic]++
					if !p.Retain || p.QoS > qos {
						r.t.Errorf("persistent %v, %+v: got %s", persistent, pair, mqtttest.Describe(p))
					}
				}
				for _, topic := range topics {
					if n := copies[topic]; n < min(requests, 1) || n > requests {
						r.t.Errorf("persistent %v, %+v: %s arrived %d times for %d requests", persistent, pair, topic, n, requests)
					}
				}
			}
		}
	})
}
