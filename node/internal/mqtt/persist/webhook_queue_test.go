package persist

import (
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
)

func TestEachWebhookQueueHasItsOwnSpaceForCopies(t *testing.T) {
	inWorld(t, func(w *world) {
		st := w.nodes[1]
		st.cfg.WebhookQueues.byTenant = NewWebhookQueues(map[string][]string{"loud": {"#"}, "quiet": {"#"}}).byTenant
		for range 100 {
			st.QueueForWebhook("loud", text("t", 0, strings.Repeat("x", 100<<10)))
		}
		w.want("lost beyond 1 MiB", st.WebhookQueueStats().Lost, 89)
		st.QueueForWebhook("quiet", text("t", 0, "x"))
		w.want("lost after another tenant's message", st.WebhookQueueStats().Lost, 89)
		time.Sleep(time.Second)
	})
}

func TestWebhookQueueGetsNothingOfAFormerConnection(t *testing.T) {
	inWorld(t, func(w *world) {
		st := w.nodes[1]
		st.cfg.WebhookQueues.byTenant = NewWebhookQueues(map[string][]string{"": {"#"}}).byTenant
		hook := w.connect(1, WebhookQueueClient, Options{Expiry: Never})
		if _, err := hook.Subscribe(w.t.Context(), webhookQueueSubscription("#"), false); err != nil {
			w.t.Fatal(err)
		}
		hook.Start()
		for _, epoch := range []wire.Epoch{20, 10} {
			m, refused := text("t", 0, uint64(epoch)), make(chan bool, 1)
			m.Retain = true
			st.Publish(new(Publisher), Publication{Message: m, Epoch: epoch}, func(_ Published, why *wire.Error) { refused <- why != nil })
			w.want("refused", <-refused, epoch == 10)
		}
		time.Sleep(5 * time.Second)
		w.want("the webhook's queue", hook.news(), "[1=20]")
	})
}
