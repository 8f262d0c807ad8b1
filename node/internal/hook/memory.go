package hook

import (
	"context"
	"unicode/utf8"

	"imroute/node/internal/budget"
)

// callBytes bounds the copies of the messages that are being decided on. The originals count in the
// queues, and large answers in their Asker.
const callBytes = 128 << 20

// roomFor waits until the copies of a payload fit, at most as long as a call may take.
func (h *Hooks) roomFor(ctx context.Context, payload []byte) (budget.Share, error) {
	cost := len(payload) // the hook's own copy
	if h.cfg.Webhook.MessageURL != "" {
		// The payload becomes a string, and its JSON is in a buffer that grows and is then copied.
		cost += len(payload) + 3*sizeInJSON(payload)
	}
	if cost <= budget.Small {
		return budget.Share{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, h.cfg.Timeout)
	defer cancel()
	return h.copies.Take(ctx, cost)
}

// sizeInJSON is an upper bound for the bytes of a payload in a messageQuestion.
func sizeInJSON(payload []byte) int {
	if !utf8.Valid(payload) {
		return len(payload)/3*4 + 4
	}
	size := len(payload)
	for _, b := range payload {
		switch {
		case b == '"', b == '\\':
			size++
		case b < ' ', b == '<', b == '>', b == '&':
			size += mostEscaped - 1
		case b == 0xe2: // begins U+2028 and U+2029, which are escaped too
			size += mostEscaped - 3
		}
	}
	return size
}
