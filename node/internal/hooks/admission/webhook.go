package admission

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/hooks"
	"imroute/node/internal/hooks/sender"
)

// messageQuestion is what the message webhook gets.
type messageQuestion struct {
	ID         string       `json:"id"`
	Tenant     string       `json:"tenant"`
	From       string       `json:"from"`
	User       string       `json:"user"` // From without its device
	Node       string       `json:"node"`
	Kind       wire.Kind    `json:"kind"`
	To         string       `json:"to"`
	Keep       bool         `json:"keep"`
	Change     string       `json:"change,omitempty"`     // absent for a new message
	Seq        uint64       `json:"seq,string,omitempty"` // of the message that changes
	Offset     int          `json:"offset,omitempty"`
	Open       bool         `json:"open,omitempty"`
	Refs       []wire.Ref   `json:"refs,omitempty"`
	Payload    *string      `json:"payload,omitempty"`
	PayloadB64 []byte       `json:"payload_b64,omitempty"` // in place of Payload, if that is no text
	MQTT       *mqttDetails `json:"mqtt,omitempty"`
}

// mqttDetails are mqttmsg.Details in a question.
type mqttDetails struct {
	QoS                uint8       `json:"qos"`
	Retain             bool        `json:"retain"`
	Will               bool        `json:"will,omitempty"`
	ContentType        string      `json:"content_type,omitempty"`
	ResponseTopic      string      `json:"response_topic,omitempty"`
	CorrelationData    string      `json:"correlation_data,omitempty"`
	CorrelationDataB64 []byte      `json:"correlation_data_b64,omitempty"` // in its place, if that is no text
	UserProperties     [][2]string `json:"user_properties,omitempty"`
}

func detailsInJSON(d *mqttmsg.Details) *mqttDetails {
	if d == nil {
		return nil
	}
	j := &mqttDetails{
		QoS: d.QoS, Retain: d.Retain, Will: d.Will,
		ContentType: d.ContentType, ResponseTopic: d.ResponseTopic, UserProperties: d.UserProperties,
	}
	if utf8.Valid(d.CorrelationData) {
		j.CorrelationData = string(d.CorrelationData)
	} else {
		j.CorrelationDataB64 = d.CorrelationData
	}
	return j
}

// joinQuestion is what the join webhook gets.
type joinQuestion struct {
	Tenant string `json:"tenant"`
	Client string `json:"client"`
	User   string `json:"user"`
	Node   string `json:"node"`
	Group  string `json:"group"`
	Keep   bool   `json:"keep"`
	Filter bool   `json:"filter,omitempty"`
}

// mostEscaped is how many bytes of JSON one byte of a payload can take.
const mostEscaped = 6

// useWebhooks turns the URLs of the configuration into its functions.
func (h *Hooks) useWebhooks() error {
	to := h.cfg.Webhook
	options := sender.Options{
		PlainHTTP: to.PlainHTTP, DialContext: to.DialContext, Now: to.Now, Timeout: h.cfg.Timeout, AtOnce: atOnce,
		MaxAnswer: mostEscaped*h.cfg.MaxPayload + wire.MaxHeader, EmptyAnswer: true, Idempotent: true,
	}
	if to.MessageURL != "" {
		asker, err := options.NewAsker(to.MessageURL, to.Secret)
		if err != nil {
			return fmt.Errorf("message-webhook: %w", err)
		}
		h.askers = append(h.askers, asker)
		h.cfg.BeforeMessage = func(ctx context.Context, m *hooks.PendingMessage) error {
			return refusalOf(askMessage(ctx, asker, h.cfg.Node(), m))
		}
	}
	if to.JoinURL != "" {
		asker, err := options.NewAsker(to.JoinURL, to.Secret)
		if err != nil {
			return fmt.Errorf("join-webhook: %w", err)
		}
		h.askers = append(h.askers, asker)
		h.cfg.BeforeJoin = func(ctx context.Context, j hooks.PendingJoin) error {
			return refusalOf(askJoin(ctx, asker, h.cfg.Node(), j))
		}
	}
	return nil
}

func askMessage(ctx context.Context, asker *sender.Asker, node string, m *hooks.PendingMessage) error {
	q := messageQuestion{
		ID: m.ID.String(), Tenant: m.From.Tenant, From: m.From.ID, User: m.From.User(), Node: node,
		Kind: m.Kind, To: m.To, Keep: m.Keep, Refs: m.Refs, MQTT: detailsInJSON(m.MQTT),
		Seq: m.Seq, Offset: m.Offset, Open: m.Open,
	}
	if m.Change != "message" {
		q.Change = m.Change
	}
	if utf8.Valid(m.Payload) {
		q.Payload = new(string(m.Payload))
	} else {
		q.PayloadB64 = m.Payload
	}
	var answer messageAnswer
	err := asker.Ask(ctx, map[string]any{"message": q}, answer.read)
	if err == nil && answer.changed {
		m.Payload = answer.payload
	}
	return err
}

func askJoin(ctx context.Context, asker *sender.Asker, node string, j hooks.PendingJoin) error {
	q := joinQuestion{Tenant: j.Client.Tenant, Client: j.Client.ID, User: j.Client.User(), Node: node, Group: j.Group, Keep: j.Keep, Filter: j.Filter}
	var grantsMatching bool
	err := asker.Ask(ctx, map[string]any{"join": q}, func(name string, value json.RawMessage) error {
		if name != "grant_matching" {
			return unknown(name, `{} or {"grant_matching":true}`)
		}
		if json.Unmarshal(value, &grantsMatching) != nil {
			return fmt.Errorf("%s must be true or false", name)
		}
		return nil
	})
	if err == nil && grantsMatching {
		return hooks.GrantMatching
	}
	return err
}

// refusalOf turns a *webhook.Denied into a refusal.
func refusalOf(err error) error {
	denied, ok := errors.AsType[*sender.Denied](err)
	if !ok {
		return err
	}
	return hooks.Refusal(denied.Error())
}

// messageAnswer is an answer that allows a message.
type messageAnswer struct {
	changed bool
	payload []byte
}

// read takes one member of the answer.
func (a *messageAnswer) read(name string, value json.RawMessage) (err error) {
	if name != "payload" && name != "payload_b64" {
		return unknown(name, `{} or {"payload":"…"}`)
	}
	var text *string
	switch {
	case json.Unmarshal(value, &text) != nil:
		return fmt.Errorf("%s must be a string", name)
	case text == nil:
		return nil
	case a.changed:
		return errors.New("it has both payload and payload_b64")
	}
	a.changed = true
	if name == "payload" {
		a.payload = []byte(*text)
	} else if a.payload, err = base64.StdEncoding.DecodeString(*text); err != nil {
		return errors.New("payload_b64 is not standard base64 with padding")
	}
	return nil
}

func unknown(name, want string) error {
	return fmt.Errorf(`it has %.64q, which is unknown: want %s; to refuse, answer 403 and {"error":"why"}`, name, want)
}
