package admin

import (
	"context"
	"net/http"
	"time"

	"imroute/mesh/wire"
)

// MQTTSessionPage is a part of a tenant's persistent MQTT sessions, ordered by client id.
type MQTTSessionPage struct {
	Sessions []MQTTSession `json:"sessions"`
	Next     string        `json:"next"` // cursor of the next page; empty: this was the last
}

// MQTTSession is a persistent session in a list.
type MQTTSession struct {
	Client  string        `json:"client"`
	Tenant  string        `json:"tenant"`
	Node    string        `json:"node,omitempty"`    // while the client is connected
	Left    *time.Time    `json:"left,omitempty"`    // while it is away
	Expires *time.Time    `json:"expires,omitempty"` // while it is away, unless the session never expires
	Stored  StoredSession `json:"stored"`
}

// RetainedPage is a part of a tenant's retained MQTT messages, ordered by topic. It may be empty
// although more follow.
type RetainedPage struct {
	Messages []RetainedMessage `json:"messages"`
	Next     string            `json:"next"` // cursor of the next page; empty: this was the last
}

// RetainedMessage describes the retained message of a topic.
type RetainedMessage struct {
	Topic   string     `json:"topic"`
	Tenant  string     `json:"tenant"`
	From    string     `json:"from"`
	QoS     uint32     `json:"qos"`
	Size    uint32     `json:"size"` // of the payload in bytes
	Expires *time.Time `json:"expires,omitempty"`

	Payload    *string         `json:"payload,omitempty"`     // in a list, only on request
	PayloadB64 *string         `json:"payload_b64,omitempty"` // in its place, if that is no text
	Properties *MQTTProperties `json:"properties,omitempty"`  // with the payload, if there are any
}

// MQTTSessions returns a page of a tenant's persistent MQTT sessions.
func (c *Client) MQTTSessions(ctx context.Context, q GroupQuery) (MQTTSessionPage, error) {
	return get[MQTTSessionPage](ctx, c, pagePath("/v1/mqtt/sessions", q))
}

// DeleteMQTTSession deletes a persistent session with its subscriptions, its queue and its will, and
// disconnects its client.
func (c *Client) DeleteMQTTSession(ctx context.Context, client wire.ClientID) error {
	path := withQuery("/v1/mqtt/sessions/"+segment(client.ID), "tenant", client.Tenant)
	return c.do(ctx, call{method: http.MethodDelete, path: path})
}

// Retained returns a page of a tenant's retained messages that match an MQTT filter, or of all if
// that is empty.
func (c *Client) Retained(ctx context.Context, filter string, q GroupQuery) (RetainedPage, error) {
	return get[RetainedPage](ctx, c, "/v1/mqtt/retained", "filter", filter, "tenant", q.Tenant, "cursor", q.Cursor, "limit", q.Limit)
}

// DeleteRetained deletes the retained message of a topic. Subscribers are not notified.
func (c *Client) DeleteRetained(ctx context.Context, tenant, topic string) error {
	return c.do(ctx, call{method: http.MethodDelete, path: withQuery("/v1/mqtt/retained", "topic", topic, "tenant", tenant)})
}
