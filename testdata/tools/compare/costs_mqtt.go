package main

func mqttFeatures() []feature {
	return []feature{
		{name: "publishes with QoS 1", item: "message", needs: offersMQTT, small: 10, prepare: func(t *trial, size int) func() {
			topic := fresh()
			publisher, subscriber := t.device(1, fresh(), clean), t.device(2, fresh(), clean)
			t.check(func() error { return subscriber.subscribe(topic) })
			return func() {
				t.check(func() error {
					sides := []func() error{
						func() error { return publishMany(publisher, size, topic, false) },
						func() error { return subscriber.await(mqttPublish, size) },
					}
					return inParallel(len(sides), len(sides), func(i int) error { return sides[i]() })
				})
			}
		}},
		{name: "subscriptions", item: "filter", needs: offersMQTT, small: 5, prepare: func(t *trial, size int) func() {
			d, filters := t.device(1, fresh(), persistent), freshSeries()
			return func() {
				for i := range size {
					d.queueSubscribe(numbered(filters, i) + "/+")
				}
				t.check(func() error { return d.await(mqttSuback, size) })
			}
		}},
		{name: "retained messages", item: "message", needs: offersMQTT, small: 10, prepare: func(t *trial, size int) func() {
			d, plant := t.device(1, fresh(), clean), fresh()
			t.check(func() error { return publishMany(d, size, plant+"/#", true) })
			return func() {
				d.queueSubscribe(plant + "/+")
				t.check(func() error { return d.await(mqttPublish, size) })
			}
		}},
		{name: "a session's queue", item: "message", needs: offersMQTT, small: 10, prepare: func(t *trial, size int) func() {
			id, topic := fresh(), fresh()
			publisher, absent := t.device(1, fresh(), clean), t.device(2, id, persistent)
			t.check(func() error {
				defer absent.leave()
				return absent.subscribe(topic)
			})
			t.check(func() error { return publishMany(publisher, size, topic, false) })
			return func() {
				back := t.device(2, id, persistent)
				t.check(func() error { return back.await(mqttPublish, size) })
			}
		}},
	}
}

// device connects to the node with that index. It returns nil once the trial has failed.
func (t *trial) device(at int, id string, kind sessionKind) (d *device) {
	t.check(func() (err error) {
		if d, err = connectDevice(t.at[at], id, kind); err == nil {
			t.atStop(d.leave)
		}
		return err
	})
	return d
}

// publishMany takes a topic or a series of them.
func publishMany(d *device, messages int, topic string, retain bool) error {
	for i := range messages {
		d.queuePublish(numbered(topic, i), retain)
	}
	return d.await(mqttPuback, messages)
}
