package admission

import (
	"context"
	"unicode/utf8"

	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/base/quota"
	"imroute/node/internal/hooks"
)

// callBytes bounds the copies of the messages that are being decided on. The originals count in the
// queues, and large answers in their Asker.
const callBytes = 128 << 20

// reserveMemory waits until the copies of a message fit, at most as long as a call may take.
func (h *Hooks) reserveMemory(ctx context.Context, m *hooks.PendingMessage) (quota.Share, error) {
	payload, details := m.Payload, sizeOf(m.MQTT)
	cost := len(payload) + details // the hook's own copy
	if h.cfg.Webhook.MessageURL != "" {
		// The payload becomes a string, and its JSON is in a buffer that grows and is then copied.
		cost += len(payload) + 3*(sizeInJSON(payload)+mostEscaped*details)
	}
	if cost <= quota.Small {
		return quota.Share{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, h.cfg.Timeout)
	defer cancel()
	return h.copies.Take(ctx, cost)
}

// sizeOf returns the memory of the properties in d, which may be nil.
func sizeOf(d *mqttmsg.Details) int {
	if d == nil {
		return 0
	}
	const pair = 32 // two strings
	size := len(d.ContentType) + len(d.ResponseTopic) + len(d.CorrelationData)
	for _, p := range d.UserProperties {
		size += pair + len(p[0]) + len(p[1])
	}
	return size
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
