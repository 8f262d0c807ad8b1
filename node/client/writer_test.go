//go:build unix

package client

import (
	"crypto/tls"
	"fmt"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/direct"
)

// Lone messages are written by their sender, who does not wait when the node stops reading.
func TestLoneMessagesFillTheSocket(t *testing.T) {
	for _, scheme := range []string{"tcp", "tls", "ws", "wss"} {
		t.Run(scheme, func(t *testing.T) {
			var e echo
			addr, roots := e.listen(t, scheme)
			cfg := Config{Addrs: []string{addr}, Client: "alice", DisableResume: true}
			if roots != nil {
				cfg.TLS = &tls.Config{RootCAs: roots}
			}
			c, err := Dial(t.Context(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer shut(t, c)
			payload := func(n int) string { return fmt.Sprintf("%*d", direct.MaxBytes/2, n) }
			sent := 0
			e.mu.Lock() // the node stops reading
			for full := false; !full && err == nil; sent++ {
				_, err = c.SendAsync("alice", []byte(payload(sent)), wire.AckNone, time.Minute, nil)
				c.mu.Lock()
				full, c.cur.rhythm = c.cur.writing, direct.Rhythm{}
				c.mu.Unlock()
			}
			e.mu.Unlock()
			if err != nil || sent < 4 {
				t.Fatalf("a writer began after %d messages: %v", sent, err)
			}
			for n := range sent {
				wantMessage(t, c, payload(n))
			}
		})
	}
}

func TestMessagesToManyAreLeftToTheWriter(t *testing.T) {
	var e echo
	addr, _ := e.listen(t, "tcp")
	c, err := Dial(t.Context(), Config{Addrs: []string{addr}, Client: "alice", DisableResume: true})
	if err != nil {
		t.Fatal(err)
	}
	defer shut(t, c)
	if _, err := c.SendToAsync(ToGroup("kitchen"), []byte("hello"), wire.AckNone, time.Minute, nil); err != nil {
		t.Fatal(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cur.rhythm != (direct.Rhythm{}) {
		t.Error("the sender wrote the message itself")
	}
}
