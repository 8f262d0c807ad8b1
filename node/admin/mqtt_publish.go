package admin

import (
	"context"
	"encoding/base64"
	"net/http"
	"unicode/utf8"
)

// PublishRequest is an MQTT message of a back end. It needs one of Payload and PayloadB64.
type PublishRequest struct {
	Topic      string          `json:"topic"`
	Payload    *string         `json:"payload,omitempty"`     // text; any other JSON value stands for its JSON text
	PayloadB64 *string         `json:"payload_b64,omitempty"` // bytes in base64
	QoS        uint32          `json:"qos,omitzero"`          // 0, 1 or 2
	Retain     bool            `json:"retain,omitzero"`       // with an empty payload, it deletes the retained message
	Properties *MQTTProperties `json:"properties,omitempty"`
	From       string          `json:"from,omitempty"` // the client whose bans and group rules apply; default api
	Tenant     string          `json:"tenant,omitempty"`
}

// SetPayload sets Payload if b is text, and otherwise PayloadB64.
func (q *PublishRequest) SetPayload(b []byte) { q.Payload, q.PayloadB64 = textOrBase64(b) }

// MQTTProperties are the properties of a message in MQTT 5.
type MQTTProperties struct {
	PayloadFormatIndicator *uint32     `json:"payload_format_indicator,omitempty"` // 1: the payload is UTF-8; 0: bytes
	MessageExpiryInterval  *uint32     `json:"message_expiry_interval,omitempty"`  // the seconds that the message has left
	ContentType            string      `json:"content_type,omitempty"`
	ResponseTopic          string      `json:"response_topic,omitempty"`
	CorrelationData        *string     `json:"correlation_data,omitempty"`
	CorrelationDataB64     *string     `json:"correlation_data_b64,omitempty"` // in its place, if that is no text
	UserProperties         [][2]string `json:"user_properties,omitempty"`      // pairs of name and value; a name may repeat
}

// SetCorrelationData sets CorrelationData if b is text, and otherwise CorrelationDataB64.
func (p *MQTTProperties) SetCorrelationData(b []byte) {
	p.CorrelationData, p.CorrelationDataB64 = textOrBase64(b)
}

// SetPayload sets Payload if b is text, and otherwise PayloadB64.
func (m *RetainedMessage) SetPayload(b []byte) { m.Payload, m.PayloadB64 = textOrBase64(b) }

// PublishedMessage is an MQTT message in an event of the webhook.
type PublishedMessage struct {
	Topic      string          `json:"topic"`
	Payload    *string         `json:"payload,omitempty"`
	PayloadB64 *string         `json:"payload_b64,omitempty"` // in its place, if that is no text
	Retain     bool            `json:"retain"`                // as it was published
	Properties *MQTTProperties `json:"properties,omitempty"`
}

// SetPayload sets Payload if b is text, and otherwise PayloadB64.
func (m *PublishedMessage) SetPayload(b []byte) { m.Payload, m.PayloadB64 = textOrBase64(b) }

func textOrBase64(b []byte) (text, encoded *string) {
	if utf8.Valid(b) {
		return new(string(b)), nil
	}
	return nil, new(base64.StdEncoding.EncodeToString(b))
}

// Values of PublishResult.Result.
const (
	PublishDelivered     = "delivered"      // a connected subscriber has the message
	PublishStored        = "stored"         // none has, but it is queued or retained
	PublishNoSubscribers = "no_subscribers" // nobody has it
)

// PublishResult reports who has a message that the cluster has accepted.
type PublishResult struct {
	Result  string `json:"result"`           // delivered, stored or no_subscribers
	Dropped bool   `json:"dropped,omitzero"` // the queue of a persistent session was full
}

// Publish publishes an MQTT message, and returns when the store and every node with a subscriber have it.
// A refusal is an error. A call whose answer is lost is not retried, because subscribers would get the
// message twice.
func (c *Client) Publish(ctx context.Context, q PublishRequest) (PublishResult, error) {
	return postOnce[PublishResult](ctx, c, "/v1/mqtt/publish", q)
}

// RetainedValue returns the retained message of a topic, with its payload.
func (c *Client) RetainedValue(ctx context.Context, tenant, topic string) (RetainedMessage, error) {
	if topic == "" {
		return RetainedMessage{}, Errorf(StatusBadRequest, "the topic is empty")
	}
	return get[RetainedMessage](ctx, c, "/v1/mqtt/retained/"+segment(topic), "tenant", tenant)
}

// RetainedValues is Retained with the payloads and the properties.
func (c *Client) RetainedValues(ctx context.Context, filter string, q GroupQuery) (RetainedPage, error) {
	return get[RetainedPage](ctx, c, "/v1/mqtt/retained",
		"payloads", true, "filter", filter, "tenant", q.Tenant, "cursor", q.Cursor, "limit", q.Limit)
}

// DeleteRetainedMatching deletes the retained messages that match an MQTT filter, and returns their
// number. Subscribers are not notified. After an error some may be deleted, and the call may be retried.
func (c *Client) DeleteRetainedMatching(ctx context.Context, tenant, filter string) (int, error) {
	path := withQuery("/v1/mqtt/retained", "filter", filter, "tenant", tenant)
	result, err := ask[struct {
		Deleted int `json:"deleted"`
	}](ctx, c, call{method: http.MethodDelete, path: path, long: true})
	return result.Deleted, err
}
