package persist

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
)

// WebhookConsumer takes the messages of the webhook queues that this node holds.
type WebhookConsumer interface {
	// QueueBytes returns the present limit of a tenant's queue. After an error it is the usual one.
	QueueBytes(ctx context.Context, tenant string) (int64, error)
	// Consume reads a queue until ctx ends.
	Consume(ctx context.Context, tenant string, q *WebhookReader)
}

const (
	// webhookQueueGeneration is above that of every connection's epoch, so no client can take a webhook queue's session.
	webhookQueueGeneration = math.MaxUint16

	webhookQueueTick   = 100 * time.Millisecond // between two looks at the table
	webhookQueueReview = time.Second            // between two looks of a holder at its session
	webhookQueueResize = 10 * time.Second       // between two calls of QueueBytes
	webhookQueueWatch  = 5 * time.Second        // between two looks at a session that another node holds
	// webhookQueueProblem is how long a failure may last before it is a problem. A change of writer is none.
	webhookQueueProblem = 5 * time.Second
	// webhookQueueLosing is how long a message that the queue has dropped is a problem.
	webhookQueueLosing = time.Minute
)

// RunWebhookQueues makes this node hold each webhook queue that no other node holds, until the Store ends. It does not block.
func (st *Store) RunWebhookQueues(to WebhookConsumer) {
	for _, t := range st.cfg.WebhookQueues.byTenant {
		st.group.Go((&webhookQueueHolder{webhookQueue: t, st: st, to: to}).run)
	}
}

// webhookQueueHolder competes with the other nodes for a webhook queue. The MQTT state lets the highest epoch win. One goroutine owns it.
type webhookQueueHolder struct {
	*webhookQueue
	st *Store
	to WebhookConsumer

	tried     bool          // it has taken the session before, or lost the race for it
	failing   time.Duration // since when, by clock.Now; 0: the last step has succeeded
	lastDrops time.Duration // when the queue was last seen to drop messages; 0: never
}

func (h *webhookQueueHolder) run() {
	ctx := h.st.ctx
	defer h.settle()
	for h.st.cfg.Cluster.Incarnation() == 0 {
		if !clock.Sleep(ctx, webhookQueueTick/10) {
			return
		}
	}
	defer time.AfterFunc(webhookQueueTimeout, h.settle).Stop()
	pauses := backoff.Policy{First: webhookQueueTick, Max: 2 * time.Second, Jitter: backoff.Below}
	for try := 0; ctx.Err() == nil; {
		err := h.step(ctx)
		h.report(err)
		if err == nil {
			try = 0
			continue
		}
		clock.Sleep(ctx, pauses.Pause(try))
		try++
	}
}

func (h *webhookQueueHolder) self() mqttstate.Owner {
	return mqttstate.Owner{Node: h.st.cfg.Self, Incarnation: h.st.cfg.Cluster.Incarnation()}
}

// step holds the session or watches its holder, as long as that lasts. A node that starts with other filters
// takes the session once, so the latest configuration counts.
func (h *webhookQueueHolder) step(ctx context.Context) error {
	cluster := h.st.cfg.Cluster
	head, err := h.look(ctx)
	if err != nil {
		return err
	}
	current := h.isCurrent(&head)
	if current {
		h.settle()
	}
	if head.Owner == h.self() || !cluster.Alive(head.Owner) || !current && !h.tried {
		return h.hold(ctx, &head)
	}
	h.tried = true
	h.report(nil)
	until := clock.Now() + webhookQueueWatch
	for clock.Sleep(ctx, webhookQueueTick) && cluster.Alive(head.Owner) && clock.Now() < until {
		if !current && h.st.cfg.WebhookQueues.unsettled.Load() > 0 { // the holder is about to subscribe, and publishers wait
			break
		}
	}
	return nil
}

// look returns the head of the session with its subscriptions.
func (h *webhookQueueHolder) look(ctx context.Context) (mqttstate.Head, error) {
	if !h.st.cfg.Coordinator.Stores() {
		return mqttstate.Head{}, nil
	}
	q := &mqttstate.HeadQuestion{Tenant: h.client.Tenant, ID: h.client.ID, Subscriptions: true}
	r, err := h.st.ask(ctx, &question{Head: q})
	if err != nil {
		return mqttstate.Head{}, err
	}
	return r.Head, nil
}

// wants reports whether a subscription is one of this node's configuration.
func (h *webhookQueueHolder) wants(sub mqttstate.Subscription) bool {
	_, found := h.rows.Get(sub.Filter)
	return found && mqttmsg.Subscription(sub) == webhookQueueSubscription(sub.Filter)
}

func (h *webhookQueueHolder) isCurrent(head *mqttstate.Head) bool {
	unwanted := func(sub mqttstate.Subscription) bool { return !h.wants(sub) }
	return head.Subscribed == h.rows.Len() && !slices.ContainsFunc(head.Subscriptions, unwanted)
}

// hold takes the session, and gives its queue to the consumer until this node has lost it.
func (h *webhookQueueHolder) hold(ctx context.Context, before *mqttstate.Head) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	limit, _ := h.to.QueueBytes(ctx, h.client.Tenant) // keep corrects it
	epoch := max(before.Epoch+1, wire.MakeEpoch(webhookQueueGeneration, uint64(h.st.now().UnixMilli())))
	foreign := before.Number != 0 && before.Epoch.Generation() != webhookQueueGeneration // a client has used the id
	q := newWebhookReader(h.st, end)
	s, err := h.st.open(ctx, h.client, epoch, Options{CleanStart: foreign, Expiry: Never, QueueBytes: limit}, q)
	if hasCode(err, wire.NotOwner) { // another node was faster
		h.tried = true
		clock.Sleep(ctx, webhookQueueTick)
		return nil
	}
	if err != nil {
		return err
	}
	h.tried, q.session = true, s
	defer s.Close(false, Never)
	defer h.head.Store(nil)
	defer h.st.Watch(q)()
	s.Start()
	var consumer sync.WaitGroup
	consumer.Go(func() { h.to.Consume(ctx, h.client.Tenant, q) })
	h.keep(ctx, s, limit)
	end()
	consumer.Wait()
	return nil
}

// keep looks after a session until it is lost, or must be opened with another limit. A filter that finds no space
// does not end it, because emptying the queue may make that space.
func (h *webhookQueueHolder) keep(ctx context.Context, s *Session, limit int64) {
	dropped, resize := s.Dropped(), clock.Now()+webhookQueueResize
	for goesOn := true; goesOn && s.owner == h.self(); goesOn = clock.Sleep(ctx, webhookQueueReview) {
		head, err := h.look(ctx)
		if err == nil {
			if head.Epoch != s.epoch || head.Owner != s.owner {
				return
			}
			h.head.Store(&WebhookQueueStats{Queued: head.Tail - head.Mark, Dropped: uint64(head.Dropped)})
			if head.Dropped > dropped {
				dropped, h.lastDrops = head.Dropped, clock.Now()
			}
			err = h.subscribe(ctx, s, head.Subscriptions)
		}
		h.report(err)
		if clock.Now() >= resize {
			if now, err := h.to.QueueBytes(ctx, h.client.Tenant); err == nil && now != limit {
				return
			}
			resize = clock.Now() + webhookQueueResize
		}
	}
}

// subscribe makes the session's subscriptions those of this node. The new ones come first, so a topic that
// both cover has no gap.
func (h *webhookQueueHolder) subscribe(ctx context.Context, s *Session, present []mqttstate.Subscription) (err error) {
	for f := range h.rows.All() {
		if sub := webhookQueueSubscription(f); err == nil && !slices.Contains(present, mqttstate.Subscription(sub)) {
			_, err = s.Subscribe(ctx, sub, false)
		}
	}
	for _, sub := range present {
		if err == nil && !h.wants(sub) {
			err = s.Unsubscribe(ctx, sub.Share, sub.Filter)
		}
	}
	if err == nil {
		h.settle()
	}
	return err
}

// report records the outcome of a step for WebhookQueueProblems.
func (h *webhookQueueHolder) report(err error) {
	now := clock.Now()
	switch {
	case err == nil:
		h.failing = 0
	case h.failing == 0:
		h.failing = now
	}
	var text *string
	switch {
	case h.st.ctx.Err() != nil:
	case err != nil && now-h.failing >= webhookQueueProblem:
		text = new(fmt.Sprintf("the session %q, which queues MQTT messages for the webhook, cannot be set up: %v", h.client, err))
		h.st.log.Write(slog.LevelWarn, "tap", "the webhook's MQTT session cannot be set up; trying again",
			"client", h.client.String(), "err", err)
	case h.lastDrops != 0 && now-h.lastDrops < webhookQueueLosing:
		text = new(fmt.Sprintf("the webhook has missed MQTT messages, because the queue of the session %q was full: "+
			"check the back end, or raise --webhook-queue-bytes. `imctl mqtt sessions` counts them", h.client))
	}
	h.problem.Store(text)
}
