package nodetest

import (
	"fmt"
	"testing"
	"time"

	"imroute/node/internal/mqtt/mqtttest"
	mqtt "imroute/node/internal/mqtt/packet"
)

// subscriptionPairs returns a filter twice, with each combination of QoS and Retain Handling.
func subscriptionPairs(filter string) (pairs [][]mqtt.Subscription) {
	var all []mqtt.Subscription
	for qos := range byte(3) {
		for handling := range mqtt.SendNoRetained + 1 {
			all = append(all, mqtt.Subscription{Filter: filter, QoS: qos, RetainHandling: handling})
		}
	}
	for _, first := range all {
		for _, second := range all {
			pairs = append(pairs, []mqtt.Subscription{first, second})
		}
	}
	return pairs
}

// retainedRequests returns how many of the subscriptions ask for the retained messages, and their highest QoS.
// Only the first subscription is new.
func retainedRequests(subs []mqtt.Subscription) (count int, qos byte) {
	for i, s := range subs {
		if s.RetainHandling == mqtt.SendRetained || s.RetainHandling == mqtt.SendRetainedIfNew && i == 0 {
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
			remote.PublishWith(mqtt.Publish{Topic: topic, Payload: []byte("on"), QoS: byte(qos), Retain: true})
		}
		pairs := subscriptionPairs("lamps/+")
		for _, persistent := range []bool{false, true} {
			clients := make([]*mqtttest.Client, len(pairs))
			for i := range pairs {
				clients[i] = r.dashboard(fmt.Sprint("dashboard", persistent, i), persistent)
			}
			for i, pair := range pairs {
				clients[i].TrySubscribe(mqtt.Subscribe{Subscriptions: pair})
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
