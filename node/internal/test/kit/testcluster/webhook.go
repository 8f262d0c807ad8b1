package testcluster

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"imroute/node/webhook"
)

// Hook is a back end that keeps the events of a webhook.
type Hook struct {
	URL  string
	Down sync.Mutex // held: it fails

	mu     sync.Mutex
	events []webhook.Event // guarded by mu
	Bad    error           // guarded by mu
}

const HookSecret = "sixteen characters or more"

// NewHook starts a back end, which checks signatures with HookSecret.
func (c *Cluster) NewHook() *Hook {
	h := &Hook{}
	h.URL = c.Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !h.Down.TryLock() {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer h.Down.Unlock()
		raw, err := io.ReadAll(r.Body)
		if err == nil {
			err = webhook.Verify(HookSecret, r.Header.Get(webhook.SignatureHeader), raw, time.Now(), time.Minute)
		}
		var got struct{ Events []webhook.Event }
		if err == nil {
			err = json.Unmarshal(raw, &got)
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		if err != nil {
			h.Bad = err
		}
		h.events = append(h.events, got.Events...)
	}))
	return h
}

func (h *Hook) Find(fits func(webhook.Event) bool) (found []webhook.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range h.events {
		if fits(e) {
			found = append(found, e)
		}
	}
	return found
}

// Has waits for an event of one kind about a client.
func (h *Hook) Has(c *Cluster, kind, client, node string) (e webhook.Event) {
	c.T.Helper()
	c.Until(kind+" "+client, func() error {
		got := h.Find(func(e webhook.Event) bool { return e.Event == kind && e.Client == client && e.Node == node })
		if len(got) == 0 {
			h.mu.Lock()
			defer h.mu.Unlock()
			return fmt.Errorf("only %+v, %w", h.events, h.Bad)
		}
		e = got[len(got)-1]
		return nil
	})
	return e
}
