package api

import (
	"context"
	"encoding/base64"
	"fmt"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/mqtt/packet"
)

func (s *Service) RetainedValue(ctx context.Context, tenant, topic string) (admin.RetainedMessage, error) {
	if err := packet.CheckTopic(topic); err != nil {
		return admin.RetainedMessage{}, badRequest("topic: %v", err)
	}
	page, err := s.Stored.AllRetained(ctx, tenant, topic, "", 1)
	if err != nil {
		return admin.RetainedMessage{}, err
	}
	if len(page.Messages) == 0 {
		return admin.RetainedMessage{}, errNotRetained(topic)
	}
	return s.describeRetained(tenant, page.Messages[0]), nil
}

// Retained lists the retained messages of a tenant that match a filter, or all if that is empty. They have their
// payloads and properties only with values.
func (s *Service) Retained(ctx context.Context, filter string, q admin.GroupQuery, values bool) (admin.RetainedPage, error) {
	page := admin.RetainedPage{Messages: []admin.RetainedMessage{}}
	if err := packet.CheckFilter(filter); filter != "" && err != nil {
		return page, badRequest("filter: %v", err)
	}
	after, err := base64.RawURLEncoding.DecodeString(q.Cursor)
	if err != nil {
		return page, badRequest("the cursor is not from this list")
	}
	describe := retainedRow
	if values {
		describe = s.describeRetained
	}
	found, err := s.Stored.AllRetained(ctx, q.Tenant, filter, string(after), q.Limit)
	for _, m := range found.Messages {
		page.Messages = append(page.Messages, describe(q.Tenant, m))
	}
	page.Next = base64.RawURLEncoding.EncodeToString([]byte(found.Next))
	return page, err
}

func retainedRow(tenant string, m *mqttmsg.Message) admin.RetainedMessage {
	return admin.RetainedMessage{
		Topic: m.Topic, Tenant: tenant, From: m.From, QoS: uint32(m.QoS), Size: uint32(len(m.Payload)), Expires: timeOf(m.Expires),
	}
}

func (s *Service) describeRetained(tenant string, m *mqttmsg.Message) admin.RetainedMessage {
	out := retainedRow(tenant, m)
	out.Properties = propertiesOf(m, s.now())
	out.SetPayload(m.Payload)
	return out
}

func errNotRetained(topic string) error {
	return admin.Errorf(admin.StatusNotFound, "%.200q has no retained message", topic).WithHint("see `imctl mqtt retained`")
}

// DeleteRetained deletes the retained message of a topic.
func (s *Service) DeleteRetained(ctx context.Context, tenant, topic string) error {
	if err := packet.CheckTopic(topic); err != nil {
		return badRequest("topic: %v", err)
	}
	found, err := s.Stored.DeleteRetained(ctx, tenant, topic)
	if err == nil && !found {
		return errNotRetained(topic)
	}
	return err
}

// DeleteRetainedMatching returns how many it has deleted, also after an error.
func (s *Service) DeleteRetainedMatching(ctx context.Context, tenant, filter string) (int, error) {
	if err := packet.CheckFilter(filter); err != nil {
		return 0, badRequest("filter: %v", err)
	}
	n, err := s.Stored.DeleteRetainedMatching(ctx, tenant, filter)
	if err != nil && n > 0 {
		return n, &admin.Error{
			Code: wire.Unknown, Status: admin.StatusTimeout, Err: err, Hint: "retry the call",
			Text: fmt.Sprintf("%d retained messages are deleted, and more may be left: %v", n, err),
		}
	}
	return n, err
}
