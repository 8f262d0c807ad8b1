package server

import (
	"bufio"
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

// revocable is a server with one API key of every scope. The test can revoke the key.
func revocable(t *testing.T, b *stub) (s *Server, revoked *atomic.Bool) {
	revoked = new(atomic.Bool)
	return start(t, b, func(c *config) {
		c.stub().checkKey = func(key string) (api.Key, bool) {
			return api.Key{ID: "k", Scopes: wire.ScopeAdmin}, key == admin.KeyPrefix+"x" && !revoked.Load()
		}
	}), revoked
}

// TestStreamEndsWithItsKey: when its key is revoked, a watch reports this and ends, whether the
// table is quiet or busy. A profile is cut short.
func TestStreamEndsWithItsKey(t *testing.T) {
	for name, busy := range map[string]bool{"quiet": false, "busy": true} {
		t.Run(name, func(t *testing.T) {
			b := &stub{}
			b.watch = func(ctx context.Context, _ admin.WatchQuery, emit func(admin.RouteEvent) error) error {
				if err := emit(admin.RouteEvent{Event: admin.EventResync}); err != nil {
					return err
				}
				for busy {
					if err := emit(admin.RouteEvent{Event: admin.EventSet, Client: "a"}); err != nil {
						return err
					}
				}
				<-ctx.Done()
				return nil
			}
			s, revoked := revocable(t, b)
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.Addr()+"/v1/routes/watch", nil)
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("Authorization", "Bearer "+admin.KeyPrefix+"x")
			resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			lines := bufio.NewScanner(resp.Body)
			var last admin.RouteEvent
			var at time.Time
			for lines.Scan() {
				last = admin.RouteEvent{}
				if err := json.Unmarshal(lines.Bytes(), &last); err != nil {
					t.Fatal(err)
				}
				if at.IsZero() {
					at = time.Now()
					revoked.Store(true)
				}
			}
			if err := lines.Err(); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(at); last.Event != admin.EventEnd || last.Status != admin.StatusUnauthorized || !strings.Contains(last.Reason, "revoked") || took > patience/2 {
				t.Errorf("after %v: %+v", took, last)
			}
		})
	}
	t.Run("client", func(t *testing.T) {
		b := &stub{}
		b.watch = func(ctx context.Context, _ admin.WatchQuery, emit func(admin.RouteEvent) error) error {
			_ = emit(admin.RouteEvent{Event: admin.EventResync})
			<-ctx.Done()
			return nil
		}
		s, revoked := revocable(t, b)
		c, err := admin.NewClient(admin.ClientConfig{Addrs: []string{s.Addr()}, Token: admin.KeyPrefix + "x"})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		err = c.WatchRoutes(t.Context(), admin.WatchQuery{}, func(admin.RouteEvent) error { revoked.Store(true); return nil })
		if !admin.IsUnauthorized(err) || !strings.Contains(err.Error(), "revoked") {
			t.Error(err)
		}
	})
	t.Run("profile", func(t *testing.T) {
		var looks atomic.Int32
		s := start(t, &stub{}, func(c *config) { // the key is revoked after the first check
			c.stub().checkKey = func(string) (api.Key, bool) { return api.Key{ID: "k", Scopes: wire.ScopeAdmin}, looks.Add(1) == 1 }
		})
		done := make(chan struct{})
		go func() {
			defer close(done)
			if code, body, _ := raw(t, s, "GET", "/debug/pprof/trace?seconds=60", "", "Authorization", "Bearer "+admin.KeyPrefix+"x"); code != http.StatusOK {
				t.Errorf("%d %.100s", code, body)
			}
		}()
		select {
		case <-done:
		case <-time.After(patience):
			t.Error("a trace continues after its key was revoked")
		}
	})
}

// TestKeyCatchUp: an unknown key is checked again once the table has caught up, and only then.
func TestKeyCatchUp(t *testing.T) {
	var known atomic.Bool
	var asked atomic.Int32
	s := start(t, &stub{}, func(c *config) {
		c.stub().checkKey = func(string) (api.Key, bool) { return api.Key{ID: "k", Scopes: wire.ScopeAdmin}, known.Load() }
		c.stub().catchUp = func(_ context.Context, key string) error {
			asked.Add(1)
			known.Store(key == admin.KeyPrefix+"new")
			if key == admin.KeyPrefix+"alone" {
				return admin.Errorf(admin.StatusUnavailable, "no quorum")
			}
			return nil
		}
	})
	for _, tt := range []struct {
		key   string
		code  int
		asked int32
	}{{"alone", 503, 1}, {"old", 401, 2}, {"new", 200, 3}, {"new", 200, 3}} {
		if code, body, _ := raw(t, s, "GET", "/v1/version", "", "Authorization", "Bearer "+admin.KeyPrefix+tt.key); code != tt.code || asked.Load() != tt.asked {
			t.Errorf("%s: %d %s, asked %d times", tt.key, code, body, asked.Load())
		}
	}
}
