package admission

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/hooks"
)

func TestSizeInJSON(t *testing.T) {
	for _, part := range []string{"x", "\x00", "\n", `"`, `\`, "<", ">", "&", "\u2028", "€", "\x7f", "\xff"} {
		payload := strings.Repeat(part, 1000)
		var value any = payload
		if part == "\xff" {
			value = []byte(payload)
		}
		text, err := json.Marshal(value)
		if got := sizeInJSON([]byte(payload)); err != nil || got < len(text)-len(`""`) {
			t.Errorf("%q counts as %d bytes and takes %d: %v", part, got, len(text), err)
		}
	}
}

// Without memory, a message is refused even if the operator allows what the hook fails to decide.
func TestCopiesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 16 << 20
		var calls atomic.Int32
		given := hooks.Hooks{OnFailure: "allow"}
		given.BeforeMessage = func(ctx context.Context, m *hooks.PendingMessage) error {
			if len(m.Payload) == size {
				calls.Add(1)
				<-ctx.Done()
			}
			return ctx.Err()
		}
		h, err := New(Config{Hooks: given, MaxPayload: size, Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		large := hooks.PendingMessage{Payload: make([]byte, size)}
		var senders sync.WaitGroup
		for range callBytes / size {
			senders.Go(func() { _, _ = h.Message(t.Context(), large) })
		}
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, why := h.Message(ctx, large); why == nil || why.Code != wire.Overloaded || calls.Load() != callBytes/size {
			t.Errorf("one more after %d calls: %v", calls.Load(), why)
		}
		if _, why := h.Message(t.Context(), messageOf("small")); why != nil {
			t.Errorf("a small message: %v", why)
		}
		senders.Wait()
		if _, why := h.Message(t.Context(), large); why != nil {
			t.Errorf("after the others: %v", why)
		}
	})
}
