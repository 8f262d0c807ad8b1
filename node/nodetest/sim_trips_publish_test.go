package nodetest

import (
	"fmt"
	"testing"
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
