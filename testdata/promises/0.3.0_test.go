package promises

import "testing"

// The id in the result of a message over HTTP is the one that its recipients see.
func TestResultHasIDOfRecipients(t *testing.T) {
	for name, way := range waysToIda() {
		t.Run(name, func(t *testing.T) {
			c := start(t)
			ida := c.dialIda()
			way.body["payload"] = "hello"
			sent := c.post(way.path, way.body)
			if seen := c.receive(ida, "hello").ID.String(); seen != sent.ID {
				t.Errorf("ida sees the id %s, and the result has %s", seen, sent.ID)
			}
		})
	}
}
