package limitstest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/hooks/sender"
	"imroute/node/webhook"
	"imroute/raftfsm"
)

const webhookSecret = "a secret of some length"

var clusterTrials = map[string]trial{
	"nodes":    tryNodes,
	"bans":     tryParts("bans"),
	"API keys": tryKeys,

	"events that wait for a webhook at a node": tryEvents,
	"bytes of a webhook's answer":              tryAnswer,
}

// tryNodes uses the table alone, because a thousand nodes do not fit into a test.
func tryNodes(t *testing.T, r *rig) {
	size(t, r.stated[1], func(_ context.Context, n int) error {
		cfg := config(t)
		cfg.Name = strings.Repeat("n", n)
		return tryStart(t, cfg)
	})
	var mu sync.Mutex
	table, index := raftfsm.NewTable(), uint64(0)
	apply := func(c *raftfsm.Command) error {
		mu.Lock()
		defer mu.Unlock()
		index++
		if result := table.Apply(index, 1, c); result.Code != wire.OK {
			return errors.New(result.Text)
		}
		return nil
	}
	if err := apply(&raftfsm.Command{Kind: raftfsm.KindInit, ClusterID: 7}); err != nil {
		t.Fatal(err)
	}
	count(t, r.stated[0], func(_ context.Context, i int) error {
		return apply(&raftfsm.Command{Kind: raftfsm.KindNodeJoin, Node: wire.NodeID(i + 1), Name: name(i)})
	})
}

func tryKeys(t *testing.T, r *rig) {
	const day = 24 * 60 * 60
	for call, body := range map[string]string{
		"POST /v1/api-keys": `{"scopes":["send"],"ttl_seconds":%d}`,
		"POST /v1/tokens":   `{"ttl_seconds":%d}`,
	} {
		r.ownNode(t, nil)
		create := func(ctx context.Context, ttl int) error { return r.call(ctx, call, fmt.Sprintf(body, ttl), nil) }
		if err := attempt(create).run(t, r.stated[1]*day); err != nil {
			t.Error(err)
		}
		attempt(create).refused(t, r.stated[1]*day+1)
		attempt(create).refused(t, r.stated[1]*day*farAbove)
		r.ownNode(t, nil)
		count(t, r.stated[0], func(ctx context.Context, _ int) error { return create(ctx, day) })
	}
}

func tryEvents(t *testing.T, r *rig) {
	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer down.Close()
	s, err := sender.New(down.URL, webhookSecret, nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close(t.Context()) }) // the context has ended, so this gives the events up
	emit := func(events int) sender.Stats {
		for i := range events {
			s.Emit(sender.Session(webhook.Connected, "n1", wire.ClientID{ID: name(i)}, 1, ""))
		}
		return s.Stats()
	}
	// Clients spread unevenly over the queues, and events in a request are not waiting.
	limit := r.stated[0]
	if got := emit(limit * 9 / 10); got.Overflow > 0 {
		t.Errorf("below the limit: %+v", got)
	}
	if got := emit(limit * 10); int(got.Queued) > limit*11/10 || int(got.Overflow) < limit*9 {
		t.Errorf("far above the limit: %+v", got)
	}
}

func tryAnswer(t *testing.T, r *rig) {
	var length atomic.Int64
	backEnd := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "{"+strings.Repeat(" ", int(length.Load())-2)+"}")
	}))
	defer backEnd.Close()
	r.ownNode(t, func(cfg *node.Config) { cfg.Webhook = node.Webhook{LoginURL: backEnd.URL, Secret: webhookSecret} })
	size(t, r.stated[0], func(ctx context.Context, n int) error {
		length.Store(int64(n))
		return r.exchange(ctx, `,"tenant":"`+strconv.Itoa(n)+`"`, `"welcome"`)
	})
}
