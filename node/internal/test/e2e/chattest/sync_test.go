package chattest

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/testdata/kit/wait"
)

func TestLongSync(t *testing.T) {
	inEachStore(t, 1, nil, stories{"has one head for each conversation": oneHeadForEachConversation})
}

func oneHeadForEachConversation(w *world) {
	const conversations, limit = 10, 3
	desk, text := w.device("ann/desk"), strings.Repeat("x", 100<<10) // the sync takes several pages
	for i := range conversations * (limit + 1) {
		desk.say(fmt.Sprint("c", i%conversations), text)
	}
	var heads, messages, last atomic.Uint64
	onChange := func(c client.Change) {
		heads.Add(1)
		if h := c.Conversation; h == nil || h.First != h.Last-limit+1 {
			w.t.Errorf("the head is %+v", h)
		}
	}
	onMessage := func(m client.Message) {
		if last.Swap(m.At) >= m.At || string(m.Payload) != text {
			w.t.Errorf("message %d is out of order, or has another text", m.At)
		}
		messages.Add(1)
	}
	phone, err := client.Dial(w.ctx(), client.Config{
		Addrs: []string{w.Nodes[0].Addrs().ClientTCP}, Tenant: w.tenant, Client: "ann/phone",
		Timeout: wire.MaxTimeout, Sync: &client.Sync{Limit: limit, OnChange: onChange}, OnMessage: onMessage,
	})
	w.check(err)
	w.t.Cleanup(func() { _ = phone.Close(context.Background()) })
	wait.Until(w.t, "the phone has all messages", func() bool { return messages.Load() == conversations*limit })
	w.same("heads", heads.Load(), fmt.Sprint(conversations))
}
