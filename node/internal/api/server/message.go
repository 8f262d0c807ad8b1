package server

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
	"imroute/node/internal/base/idempotency"
)

// checkMessage checks a SendRequest field by field. The trace context is that of the HTTP request.
func checkMessage(r *request, q *admin.SendRequest) (m api.Message, err error) {
	if parents := r.Header.Values("Traceparent"); len(parents) == 1 && wire.ValidTrace(parents[0]) {
		m.Trace = parents[0]
	}
	if q.Kind != "" {
		if m.Kind, err = wire.ParseKind(q.Kind); err != nil {
			return m, badRequest("field %q: %v", "kind", err)
		}
	}
	if q.To == "" && m.Kind != wire.ToAll && m.Kind != wire.ToOthers {
		return m, badRequest(`field "to" is missing`).WithHint("name the %s to send to", m.Kind)
	}
	if m.Kind == wire.ToClient {
		m.To, err = clientID(`field "to"`, r.in, q.To)
	} else {
		m.To, err = clientID(`field "tenant"`, r.in, "x")
		m.To.ID = q.To
		if bad := m.Kind.ValidateTo(q.To); err == nil && bad != nil {
			err = badRequest("field %q: %v", "to", bad)
		}
	}
	if err != nil {
		return m, err
	}
	if q.From != "" {
		if _, err = clientID(`field "from"`, r.in, q.From); err != nil {
			return m, err
		}
	}
	m.From, m.Keyed, m.ChosenID = q.From, q.Key != "", q.ID != ""
	m.Keep = q.Keep || q.Key != "" || q.Open || q.Data != "" && q.Data != admin.Null || schedules(q)
	if q.Unschedule != "" && q.Payload == nil && q.PayloadB64 == nil {
		q.Payload = new("")
	}
	for _, ref := range q.Refs {
		if refused := r.who.may(wire.ScopeHistory); refused != nil { // the recipient can read them
			return m, refused
		}
		if !m.Keep {
			return m, badRequest(`field "refs" needs "keep"`)
		}
		if ref.Kind == wire.ToUser {
			ref.Kind = wire.ToClient
		}
		m.Refs = append(m.Refs, wire.Ref{Kind: ref.Kind, To: ref.With, Seq: ref.Seq})
	}
	if m.Payload, err = payload(q.Payload, q.PayloadB64, r.s.cfg.MaxPayload); err != nil {
		return m, err
	}
	r.keepOnly(m.Payload)
	if m.Ack, err = wire.ParseAckMode(cmp.Or(q.Ack, admin.AckOwner)); err != nil {
		return m, badRequest("field %q is %q: want %s, %s or %s", "ack", q.Ack, admin.AckNone, admin.AckOwner, admin.AckClient)
	}
	m.Timeout = time.Duration(q.TimeoutMS) * time.Millisecond
	if m.Timeout == 0 {
		m.Timeout = admin.DefaultSendTimeout
	}
	if m.Timeout > admin.MaxSendTimeout {
		return m, badRequest("field %q is %d: at most %d", "timeout_ms", q.TimeoutMS, admin.MaxSendTimeout.Milliseconds())
	}
	m.ID, err = messageID(q, idempotency.Envelope{Tenant: m.To.Tenant, From: m.From, Kind: m.Kind, To: m.To.ID, Keep: m.Keep})
	return m, err
}

// messageID returns the id under which a request is sent. The id of an earlier result leads to the
// id of that request.
func messageID(q *admin.SendRequest, e idempotency.Envelope) (wire.MessageID, error) {
	if q.Key != "" {
		id := wire.MessageID{Instance: keyNumber(q.Key), Counter: 1}
		if q.ID != "" && !api.IsIDOfKey(q.ID, e, id.Instance) {
			return id, badRequest(`fields "key" and "id" are both given, and the id is not that of this key's message`).
				WithHint(`leave out "id": the key alone identifies a retry as the same message`)
		}
		return id, nil
	}
	if q.ID == "" {
		return idempotency.NewMessageID(), nil
	}
	id, err := wire.ParseMessageID(q.ID)
	if err != nil || id.Instance == 0 || id.Counter == 0 {
		return id, badRequest("field %q is %q: want sixteen hex digits, a dot and a number, neither of them zero", "id", q.ID).
			WithHint("for example 00000000000000a7.1: keep the digits and raise the number with each message; " +
				"the same id again is the same message, and a lower number is answered out_of_order. " +
				"A stored message can have any text as its key instead")
	}
	return e.Original(id), nil
}

// keyNumber returns the number that stands for a key, as the SDKs compute it.
func keyNumber(key string) uint64 {
	sum := sha256.Sum256([]byte(key))
	return binary.BigEndian.Uint64(sum[:]) | 1
}

// repeatsSeenID tells whether a request gave the id that recipients see, and is sent under another.
func repeatsSeenID(given string, m *api.Message) bool {
	id, err := wire.ParseMessageID(given)
	return err == nil && id != m.ID
}

func payload(text, encoded *string, limit int) ([]byte, error) {
	return bytesOfField("payload", text, encoded, limit)
}

// bytesOfField reads a field that is given as text, or in base64 under its name and "_b64".
func bytesOfField(name string, text, encoded *string, limit int) (b []byte, err error) {
	switch {
	case text == nil && encoded == nil:
		return nil, badRequest(`field %q is missing`, name).WithHint("give the text as %s, or bytes as %[1]s_b64", name)
	case text != nil && encoded != nil:
		return nil, badRequest(`fields %q and "%[1]s_b64" are both given`, name).WithHint("give one of them")
	case text != nil:
		b = []byte(*text)
	default:
		if b, err = base64.StdEncoding.Strict().DecodeString(*encoded); err != nil {
			return nil, badRequest(`field "%s_b64" is not valid base64: %v`, name, err).WithHint("standard alphabet, padded with =")
		}
	}
	if len(b) > limit {
		return nil, admin.Errorf(admin.StatusTooLarge, "the %s has %d bytes: at most %d", name, len(b), limit)
	}
	return b, nil
}
