package doortest

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/wait"
)

// directWays are the ways on which sam sends the secret to rita herself. Each returns once the cluster has decided.
var directWays = []struct {
	name   string
	stored bool
	send   func(*scene)
}{
	{"live", false, func(s *scene) { bySDK(client.ToClient("rita"))(s)() }},
	{"live to the user", false, func(s *scene) { bySDK(client.ToUser("rita"))(s)() }},
	{"QoS 0", false, func(s *scene) { byMQTT("$u/rita", 0, false)(s)() }},
	{"keep", true, func(s *scene) { bySDK(client.ToClient("rita"), client.Keep())(s)() }},
	{"QoS 1", true, func(s *scene) { byMQTT("$u/rita", 1, false)(s)() }},
	{"stream", true, func(s *scene) {
		stream, err := s.sdk("sam", nil).Stream(s.ctx(), client.ToClient("rita"))
		s.check(err)
		_, err = io.WriteString(stream, secret)
		s.check(err)
		s.check(stream.Close())
	}},
}

// inboxes are the ways on which rita gets it. open is as for an exit.
var inboxes = []struct {
	name       string
	seesSender bool
	away       bool // so only a stored message can arrive
	open       func(*scene) (gets func(until ...string) bool)
}{
	{"MQTT 5", true, false, func(s *scene) func(...string) bool { return s.mqtt(clean("rita"), "$u/rita").gets }},
	{"a slot", true, false, func(s *scene) func(...string) bool { return s.inboxOfSlot(false) }},
	{"a slot that hides the sender", false, false, func(s *scene) func(...string) bool { return s.inboxOfSlot(true) }},
	{"the sync of such a slot", false, true, func(s *scene) func(...string) bool {
		return func(until ...string) bool { return s.sdkGets(s.slot(true, &client.Sync{}), until...) }
	}},
	{"MQTT 3.1.1", false, false, func(s *scene) func(...string) bool { return getsOf(s.lock(true)) }},
	{"its persistent session", false, false, func(s *scene) func(...string) bool { return getsOf(s.lock(false)) }},
	{"its queue", false, true, func(s *scene) func(...string) bool {
		s.lock(false).Disconnect()
		return func(until ...string) bool { return getsOf(s.lock(false))(until...) }
	}},
	{"its first subscription", false, true, func(s *scene) func(...string) bool {
		return func(until ...string) bool { return getsOf(s.lock(false))(until...) }
	}},
}

func (s *scene) slot(hides bool, sync *client.Sync) *client.Client {
	s.slots, s.hides = true, hides
	defer func() { s.slots, s.hides = false, false }()
	return s.sdk("rita", sync)
}

func (s *scene) inboxOfSlot(hides bool) func(...string) bool {
	rita := s.slot(hides, nil)
	return func(until ...string) bool { return s.sdkGets(rita, until...) }
}

// lock connects rita with MQTT 3.1.1.
func (s *scene) lock(cleanSession bool) *mqtttest.Client {
	token, at := s.admit("rita")
	hello := packet.Connect{Version: packet.V311, ClientID: "rita", CleanStart: cleanSession, UserName: packet.Some("rita"), Password: []byte(token)}
	c := mqtttest.Connect(s.t, at.MQTTAddr(), hello)
	c.Subscribe("$u/rita", 1)
	return c
}

func getsOf(c *mqtttest.Client) func(...string) bool {
	return func(until ...string) bool {
		for {
			m := c.Receive()
			c.Acknowledge(m)
			if slices.Contains(until, string(m.Payload)) {
				return string(m.Payload) == secret
			}
		}
	}
}

// uninvitedCells has each way to each inbox, for a token that names rita and for one that has no list.
func uninvitedCells() (all []cell) {
	plain := &rule{name: "no list"}
	named := &rule{name: "named", prepare: func(s *scene) { s.grants = auth.Lists{Send: &[]string{"user:rita"}} }}
	for _, r := range []*rule{plain, named} {
		for _, way := range directWays {
			for _, inbox := range inboxes {
				if inbox.away && !way.stored {
					continue
				}
				passes := r == named || inbox.seesSender
				all = append(all, cell{r.name + "/" + way.name + "/" + inbox.name, "sam", r, passes, func(s *scene) bool {
					gets := inbox.open(s)
					way.send(s)
					s.keep("client", "rita", mark)
					return gets(until(passes)...)
				}})
			}
		}
	}
	return all
}

// connectionsTakeNoUninvited is about the ids of a Go program, which are in the default tenant.
func (w *world) connectionsTakeNoUninvited(t *testing.T) {
	s, program := &scene{world: w, t: t}, w.Nodes[0]
	w.scenes.Store("", s)
	answer := func(m node.Message) { m.Reply(nil) }
	withConn := node.Handler{Conn: io.NopCloser(nil), Message: answer}
	for id, handler := range map[string]node.Handler{
		"pump": withConn, "tab": {Conn: io.NopCloser(nil), ShowsSender: true, Message: answer}, "counter": {Message: answer},
	} {
		_, err := program.Hold(s.ctx(), id, handler)
		s.check(err)
	}
	s.check(program.Declare(s.ctx(), node.Kind{
		Pattern: "valve-*", Open: func(context.Context, *node.Held) (node.Handler, error) { return withConn, nil },
	}))
	eve := s.sdk("eve", nil)
	for id, want := range map[string]wire.Code{"pump": wire.Forbidden, "valve-1": wire.Forbidden, "tab": wire.OK, "counter": wire.OK} {
		_, err := eve.Request(s.ctx(), client.ToClient(id), []byte("open"))
		s.wantCode("a user's request to "+id, err, want)
		if err != nil && !strings.Contains(err.Error(), "send list") {
			t.Errorf("%v names no remedy", err)
		}
		_, err = program.Request(s.ctx(), client.ToClient(id), []byte("open"))
		s.wantCode("the program's request to "+id, err, wire.OK)
	}
}

// deviceWays are the ways on which a device writes the secret to a topic. Each returns once the cluster has decided.
var deviceWays = map[string]func(s *scene, topic string){
	"QoS 0":  func(s *scene, topic string) { s.sensor(nil).publish(topic, secret, 0, false) },
	"QoS 1":  func(s *scene, topic string) { s.sensor(nil).publish(topic, secret, 1, false) },
	"retain": func(s *scene, topic string) { s.sensor(nil).publish(topic, secret, 1, true) },
	"will": func(s *scene, topic string) {
		s.sensor(&packet.Will{Topic: topic, Payload: []byte(secret), QoS: 1, Retain: true}).Drop()
		wait.Until(s.t, "the store to note the end", func() bool { return s.session(sensorID.ID).Node == "" })
	},
}

var sensorID = accounts.Named("", "sensor").ID()

// sensor connects an anonymous device to the last node.
func (s *scene) sensor(will *packet.Will) *device {
	hello := persistent("sensor")
	hello.Version, hello.Will = packet.V5, will
	return &device{Client: mqtttest.Connect(s.t, s.Nodes[len(s.Nodes)-1].MQTTAddr(), hello)}
}

// devicesStayOutOfRooms follows one topic for each way while it becomes a room and stops being one. Devices are in the
// default tenant.
func (w *world) devicesStayOutOfRooms(t *testing.T) {
	s := &scene{world: w, t: t, subject: "ann", grants: auth.Lists{Join: &[]string{"*"}}}
	w.scenes.Store("", s)
	s.setVeto(func(any) bool { return true }) // otherwise the join hook would let the sensor in
	for name, write := range deviceWays {
		topic := "plant/" + name
		ann := s.mqtt(clean("ann"), topic)
		want := func(when string, passes bool) {
			write(s, topic)
			_, err := s.Admin.Publish(s.ctx(), admin.PublishRequest{Topic: topic, Payload: new(mark), QoS: 1})
			s.check(err)
			retained, err := s.Admin.Retained(s.ctx(), topic, admin.GroupQuery{})
			s.check(err)
			if got := ann.gets(until(passes)...) || len(retained.Messages) > 0; got != passes {
				t.Errorf("%s, %s: the secret arrives: %t", name, when, got)
			}
			ann.publish(topic, "", 1, true)
			ann = s.mqtt(clean("ann"), topic)
		}
		bob := wire.ClientID{ID: "bob"}
		want("a topic without members", true)
		s.check(s.Admin.AddMember(s.ctx(), topic, bob))
		want("a room", false)
		s.check(s.Admin.AddMember(s.ctx(), topic, sensorID))
		want("as a member", true)
		s.check(s.Admin.RemoveMember(s.ctx(), topic, sensorID))
		want("after its removal", false)
		s.check(s.Admin.RemoveMember(s.ctx(), topic, bob))
		want("after the last member has left", true)
	}
}
