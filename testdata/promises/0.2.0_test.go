package promises

import (
	"testing"

	"imroute/node/client"
)

// A back end that sends a message again with the id of its result sends the same message.
func TestRepeatWithIDOfResult(t *testing.T) {
	for name, way := range waysToIda() {
		t.Run(name, func(t *testing.T) {
			c := start(t)
			ida := c.dialIda()
			way.body["payload"] = "once"
			first := c.post(way.path, way.body)
			c.receive(ida, "once")

			way.body["id"] = first.ID
			if again := c.post(way.path, way.body); again != first {
				t.Errorf("the repeat is answered %+v, and the message %+v", again, first)
			}
			delete(way.body, "id")
			way.body["payload"] = "the next one"
			c.post(way.path, way.body)
			c.receive(ida, "the next one")
		})
	}
}

// A program that never calls Receive, such as one for a badge, gets recalls and read marks.
func TestOnChangeWithoutReceive(t *testing.T) {
	c := start(t)
	changes := make(chan client.Change, 100)
	await := func(what string, fits func(client.Change) bool) {
		t.Helper()
		for {
			select {
			case change := <-changes:
				if fits(change) {
					return
				}
			case <-c.ctx.Done():
				t.Fatalf("OnChange did not report %s", what)
			}
		}
	}
	olaf := c.dial(client.Config{Client: "olaf", Sync: &client.Sync{OnChange: func(c client.Change) { changes <- c }}})
	ida := c.dial(client.Config{Client: "ida"})
	asked := c.store(olaf, "ida", "are you there?")
	mistake := c.store(ida, "olaf", "oops")

	// The mark follows the message, so the message has arrived before it is recalled.
	check(t, ida.MarkRead(c.ctx, client.ToClient("olaf"), asked))
	await("the read mark", func(c client.Change) bool {
		return c.Read != nil && c.Read.Seq == asked || c.Conversation != nil && c.Conversation.Seen == asked
	})
	check(t, ida.Recall(c.ctx, client.ToClient("olaf"), mistake))
	await("the recall", func(c client.Change) bool { return c.Recalled != nil && c.Recalled.Seq == mistake })
}
