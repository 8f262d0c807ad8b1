package doortest

import (
	"reflect"
	"strings"
	"testing"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/tier"
)

// TestBesideTheTable has what no single secret shows.
func TestBesideTheTable(t *testing.T) {
	tier.Long(t, "two nodes with a store")
	w := newWorld(t, 2, "")
	for name, story := range map[string]func(*scene){
		"outsiders take no jobs":            outsidersTakeNoJobs,
		"a removed worker's backlog":        backlogOfRemovedWorker,
		"topics that are no group":          topicsThatAreNoGroup,
		"the queue of a deleted room":       queueOfDeletedRoom,
		"a roster needs the watch":          rosterNeedsTheWatch,
		"a token for one device":            tokenForOneDevice,
		"a token for the id of a user":      tokenForUsersID,
		"the hook sees the whole message":   hookSeesDetails,
		"an answer on a private group name": answerOnPrivateName,
	} {
		t.Run(name, func(t *testing.T) {
			s := w.newScene(t, "sam")
			s.ann = s.mqtt(clean("ann"))
			story(s)
		})
	}
}

var jobs = strings.Fields("1 2 3 4 5 6 7 8 9 10 11 12")

// wantJobs returns once a worker has had all jobs.
func (d *device) wantJobs() {
	for got := map[string]bool{}; len(got) < len(jobs); {
		m := d.Receive()
		d.Acknowledge(m)
		got[string(m.Payload)] = true
	}
}

func outsidersTakeNoJobs(s *scene) {
	privateRoom(s)
	for share, hello := range map[string]packet.Connect{"$share/a/+": clean("rita/a"), "$share/b/+": persistent("rita/b")} {
		s.mqtt(clean("eve/clean-"+hello.ClientID[5:]), share)
		s.mqtt(persistent("eve/stored-"+hello.ClientID[5:]), share)
		worker := s.mqtt(hello, share)
		for _, job := range jobs {
			s.ann.Publish(room, job, 1)
		}
		worker.wantJobs()
		for _, job := range jobs {
			s.keep("group", room, job)
		}
		worker.wantJobs()
		worker.leave()
	}
}

// backlogOfRemovedWorker: the jobs wait at the node and in the queue of a worker that stays connected.
func backlogOfRemovedWorker(s *scene) {
	privateRoom(s)
	for _, kind := range []func(string) packet.Connect{clean, persistent} {
		s.addMembers("sam")
		hello := kind("sam")
		hello.ReceiveMaximum = 1
		slow := s.mqtt(hello, "$share/w/+", lobby)
		s.ann.Publish("other", "first", 1)
		for _, job := range jobs {
			s.ann.Publish(room, job, 1)
		}
		worker := s.mqtt(kind("rita"), "$share/w/+")
		remove(s, true)
		slow.Take("other", "first")
		worker.wantJobs()
		worker.leave()
		s.ann.Publish(lobby, mark, 1)
		slow.Take(lobby, mark)
		slow.leave()
	}
}

func topicsThatAreNoGroup(s *scene) {
	topics := []string{"$app/x", "a*b", strings.Repeat("x", 256)}
	for _, topic := range topics {
		s.ann.Publish(topic, "open", 1)
	}
	s.check(s.Admin.SetGroupDefault(s.ctx(), s.tenant, admin.AccessMembers))
	for _, topic := range topics {
		if got := s.ann.TryPublish(packet.Publish{Topic: topic, QoS: 1}); got != packet.NotAuthorized {
			s.t.Errorf("a publish to %.20s: %v", topic, got)
		}
		hello := clean("sam")
		hello.Will = &packet.Will{Topic: topic}
		if !s.mqtt(hello).ended {
			s.t.Errorf("a will for %.20s is accepted", topic)
		}
	}
}

func (s *scene) samMaySend(patterns ...string) *device {
	s.grants = auth.Lists{Send: &patterns}
	return s.mqtt(clean("sam"))
}

func tokenForOneDevice(s *scene) {
	s.mqtt(persistent("rita/phone"), "$u/rita/phone").leave()
	s.mqtt(persistent("rita/car"), "$u/rita").leave()
	others := map[string]*client.Client{"with sync": s.sdk("rita/tablet", &client.Sync{}), "without": s.sdk("rita/tv", nil)}
	sam := s.samMaySend("client:rita/phone", "client:rita/app")
	sam.Publish("$u/rita/phone", secret, 1)
	sam.Publish("$u/rita/app", secret, 1)
	s.ann.Publish("$u/rita", mark, 1)
	s.mqtt(persistent("rita/phone")).Take("$u/rita/phone", secret)
	s.mqtt(persistent("rita/car")).Take("$u/rita", mark)
	if !s.sdkGets(s.sdk("rita/app", &client.Sync{}), secret, mark) {
		s.t.Error("an SDK client has missed its own message")
	}
	others["that comes later"] = s.sdk("rita/laptop", &client.Sync{})
	for name, other := range others {
		if s.sdkGets(other, secret, mark) {
			s.t.Errorf("a device %s has got the message", name)
		}
		page, err := other.History(s.ctx(), client.ToUser("sam"), client.Page{})
		s.check(err)
		if len(page) != 2 || len(page[0].Payload)+len(page[1].Payload) > 0 {
			s.t.Errorf("the history of a device %s: %+v", name, page)
		}
	}
	s.samMaySend("user:rita").Publish("$u/rita/phone", secret, 1)
	if !s.sdkGets(others["with sync"], secret) {
		s.t.Error("a sender who may reach all devices has not reached the SDK client")
	}
}

func tokenForUsersID(s *scene) {
	s.mqtt(persistent("rita"), "$u/rita").leave()
	others := []*device{s.mqtt(persistent("rita/phone"), "$u/rita"), s.mqtt(clean("rita/watch"), "$u/rita")}
	tablet := s.sdk("rita/tablet", &client.Sync{})
	s.samMaySend("client:rita").Publish("$u/rita", secret, 1)
	s.ann.Publish("$u/rita", mark, 1)
	if s.sdkGets(tablet, secret, mark) {
		s.t.Error("another device has got the message")
	}
	s.mqtt(persistent("rita")).Take("$u/rita", secret)
	for _, other := range others {
		other.Take("$u/rita", mark)
	}
}

func hookSeesDetails(s *scene) {
	seen := make(chan node.MQTTDetails, 3)
	veto(func(m *node.PendingMessage) bool {
		seen <- *m.MQTT
		return false
	})(s, true)
	props := packet.Properties{
		ContentType: packet.Some("text"), ResponseTopic: "back", CorrelationData: []byte{0xff},
		User: []packet.UserProperty{{Name: "a", Value: "1"}, {Name: "a", Value: "2"}},
	}
	hello := clean("sam")
	hello.Will = &packet.Will{Topic: room, QoS: 2, Retain: true, Properties: props}
	sam := s.mqtt(hello)
	sam.PublishWith(packet.Publish{Topic: room, QoS: 1, Retain: true, Properties: props})
	sam.PublishWith(packet.Publish{Topic: "$u/rita", QoS: 2, Properties: props})
	for _, want := range []node.MQTTDetails{{QoS: 2, Retain: true, Will: true}, {QoS: 1, Retain: true}, {QoS: 2}} {
		want.ContentType, want.ResponseTopic, want.CorrelationData = "text", "back", []byte{0xff}
		want.UserProperties = [][2]string{{"a", "1"}, {"a", "2"}}
		if got := <-seen; !reflect.DeepEqual(got, want) {
			s.t.Errorf("the hook sees %+v, want %+v", got, want)
		}
	}
}

// answerOnPrivateName: a direct answer comes on the response topic, and is no message of that group.
func answerOnPrivateName(s *scene) {
	rita, sam := s.sdk("rita", nil), s.mqtt(clean("sam"), "+")
	s.setAccess(room, admin.AccessMembers)
	sam.PublishWith(packet.Publish{Topic: "$u/rita", Properties: packet.Properties{ResponseTopic: room}})
	question, err := rita.Receive(s.ctx())
	s.check(err)
	question.Reply([]byte("answer"))
	sam.Take(room, "answer")
}
