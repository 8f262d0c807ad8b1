package server

import (
	"errors"
	"fmt"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

const (
	maxImportKey = 255
	// importSkew is how far the clock of the other system may be ahead.
	importSkew = time.Hour
)

// importMessages checks all messages before it stores any.
func importMessages(r *request, q *admin.ImportRequest) (admin.ImportResult, error) {
	r.note("messages", len(q.Messages))
	if len(q.Messages) == 0 || len(q.Messages) > admin.MaxImport {
		return admin.ImportResult{}, badRequest(`field "messages" has %d entries: want 1 to %d`, len(q.Messages), admin.MaxImport)
	}
	all := make([]api.Imported, len(q.Messages))
	for i := range q.Messages {
		m := &q.Messages[i]
		if err := checkImported(m); err != nil {
			return admin.ImportResult{}, badRequest("messages[%d]: %v", i, err)
		}
		text, err := payload(m.Payload, m.PayloadB64, min(r.s.cfg.MaxPayload, wire.MaxPayload))
		if e, wrong := errors.AsType[*admin.Error](err); wrong {
			e.Text = fmt.Sprintf("messages[%d]: %s", i, e.Text)
		}
		if err != nil {
			return admin.ImportResult{}, err
		}
		all[i] = api.Imported{Key: m.Key, From: m.From, Kind: m.Kind, To: m.To, Time: m.Time, Payload: text}
	}
	return r.service.Import(r.ctx, r.in, all)
}

func checkImported(m *admin.ImportedMessage) error {
	switch {
	case m.Key == "" || len(m.Key) > maxImportKey:
		return fmt.Errorf(`field "key" has %d bytes: want 1 to %d, such as the message's id in the other system`, len(m.Key), maxImportKey)
	case m.Kind != wire.ToUser && m.Kind != wire.ToGroup:
		return errors.New(`field "kind": want user or group`)
	case m.Time.UnixMilli() <= 0 || time.Until(m.Time) > importSkew:
		return errors.New(`field "time": want a time between 1970 and now, such as 2024-05-01T12:00:00Z`)
	}
	if err := (wire.ClientID{ID: m.From}).Validate(); err != nil {
		return fmt.Errorf(`field "from": %w`, err)
	}
	if err := m.Kind.ValidateTo(m.To); err != nil {
		return fmt.Errorf(`field "to": %w`, err)
	}
	return nil
}
