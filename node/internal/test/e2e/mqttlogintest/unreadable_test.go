package mqttlogintest

import (
	"strings"
	"testing"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/wait"
)

// queued returns the length of the queue of eve's only session.
func (s *scene) queued() uint64 {
	s.t.Helper()
	page, err := s.Admin.MQTTSessions(s.t.Context(), admin.GroupQuery{})
	check(s.t, err)
	for _, session := range page.Sessions {
		if strings.HasPrefix(session.Client, "mqtt~eve~") {
			return session.Stored.Queued
		}
	}
	s.t.Fatal("eve has no session")
	return 0
}

// queues reports whether a message enters that queue.
func (s *scene) queues(topic string) bool {
	s.t.Helper()
	before := s.queued()
	_, err := s.Admin.Publish(s.t.Context(), admin.PublishRequest{Topic: topic, Payload: new("probe"), QoS: 1})
	check(s.t, err)
	return s.queued() > before
}

// leaveSession gives eve a session that subscribes to everything, and stays away.
func (s *scene) leaveSession() {
	s.connect(persistent(as("eve", "floor/1")), "#").Disconnect()
	if !s.queues("public/first") {
		s.t.Fatal("a readable message is not queued")
	}
}

func TestUnreadableMessagesAreNotQueued(t *testing.T) {
	s := startNarrow(t, 1, nil)
	s.leaveSession()
	wait.Until(t, "the writer to apply its file", func() bool { return !s.queues("plant") })
	before := s.queued()

	hello := as("ann", "sender")
	hello.Will = &packet.Will{Topic: "plant", Payload: []byte("will"), QoS: 1}
	reader, sender := s.connect(persistent(as("ann", "reader")), "plant"), s.connect(hello)
	sender.Publish("public/keys", "denied", 1)
	sender.Publish("devices/other/state", "of another id", 2)
	sender.PublishWith(packet.Publish{Topic: "plant", Payload: []byte("retained"), QoS: 1, Retain: true})
	reader.Take("plant", "retained")
	sender.Drop()
	reader.Take("plant", "will")
	_, err := s.Admin.Send(t.Context(), admin.SendRequest{Kind: "group", To: "plant", Payload: new("chat"), Keep: true})
	check(t, err)
	reader.Take("plant", "chat")
	if got := s.queued(); got != before {
		t.Errorf("the queue has grown from %d to %d", before, got)
	}
	if !s.queues("devices/floor/1/state") {
		t.Error("the pattern does not apply")
	}
	s.rewrite(s.acl, narrowACL+"topic read plant\n")
	wait.Until(t, "the absent session to get its new right", func() bool { return s.queues("plant") })
}

func TestDifferentACLFilesLoseNothing(t *testing.T) {
	other := newFiles(t, "", narrowACL+"topic read plant\n")
	s := startNarrow(t, 2, func(cfg *node.Config) {
		if !cfg.Bootstrap {
			cfg.MQTTOptions.ACLFile = other.acl
		}
	})
	s.leaveSession()
	s.awaitHint("different rules", true)
	if !s.queues("plant") {
		t.Error("a message that the other node allows is not queued")
	}
	s.rewrite(other.acl, "# the same rules\n"+narrowACL)
	wait.Until(t, "the files to agree", func() bool { return !s.queues("plant") })
	s.awaitHint("different rules", false)
}
