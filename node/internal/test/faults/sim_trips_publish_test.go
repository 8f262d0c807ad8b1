package faults

import (
	"fmt"
	"testing"
	"time"
)

func TestRoundTripsOfPublishing(t *testing.T) {
	withTrips(t, func(r *trips) {
		publisher, clean := r.connect(r.far, "publisher", false), r.connect(r.other, "clean", false)
		persistent := r.connect(r.far, "persistent", true)
		clean.Subscribe("plant/+/state", 1)
		persistent.Subscribe("plant/+/set", 1)
		for turn := range 7 {
			topic := fmt.Sprintf("plant/%d/state", turn)
			r.count("PUBACK between clean clients", func() { publisher.Publish(topic, "on", 1) })
			clean.Take(topic, "on")
		}
		r.atMost("PUBACK between clean clients", 1)

		deliver := func() {
			publisher.Publish("plant/1/set", "off", 1)
			persistent.Take("plant/1/set", "off")
		}
		deliver() // each further message follows the acknowledgement of another
		for range 7 {
			r.count("delivery from a queue", deliver)
		}
		r.atMost("delivery from a queue", 2)
	})
}

// A PUBREL must not wait while the writer holds the acknowledgement of an earlier message.
func TestRoundTripsOfMixedQoS(t *testing.T) {
	withTrips(t, func(r *trips) {
		publisher, device := r.connect(r.far, "publisher", false), r.connect(r.far, "device", true)
		device.Subscribe("set", 2)
		for _, earlier := range []uint8{2, 1} {
			name := fmt.Sprint("PUBREL after a message with QoS ", earlier)
			for range 3 {
				publisher.Publish("set", "earlier", earlier)
				publisher.Publish("set", "later", 2)
				r.rest()
				device.Take("set", "earlier")
				time.Sleep(roundTrip / 100)
				r.count(name, func() { device.Take("set", "later") })
			}
			r.atMost(name, 4)
		}
	})
}
