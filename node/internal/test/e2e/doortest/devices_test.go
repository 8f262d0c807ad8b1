package doortest

import (
	"context"
	"fmt"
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
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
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
	everybody := &rule{name: "a bare star", prepare: func(s *scene) { s.grants = auth.Lists{Send: &[]string{"*"}} }}
	for _, r := range []*rule{plain, named, everybody} {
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

// socketCells has sam as a user's socket at a server. He reaches only that server's sockets, if they hide him.
func socketCells() (all []cell) {
	r := &rule{name: "a socket"}
	for _, server := range []string{"holder", "other"} {
		for _, stored := range []bool{false, true} {
			for _, inbox := range inboxes {
				if inbox.away && !stored {
					continue
				}
				passes := inbox.seesSender || server == "holder" && strings.Contains(inbox.name, "slot")
				name := fmt.Sprintf("a socket at %s/stored %t/%s", server, stored, inbox.name)
				all = append(all, cell{name, "sam", r, passes, func(s *scene) bool {
					gets := inbox.open(s)
					s.slots, s.server = true, server
					if stored {
						bySDK(client.ToClient("rita"), client.Keep())(s)()
					} else {
						bySDK(client.ToClient("rita"))(s)()
					}
					s.slots, s.server = false, ""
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
		"pump": withConn, "tab": {Conn: io.NopCloser(nil), ShowsSender: true, Message: answer}, "game": {Public: true, Message: answer},
	} {
		_, err := program.Hold(s.ctx(), id, handler)
		s.check(err)
	}
	s.check(program.Declare(s.ctx(), node.Kind{
		Pattern: "valve-*", Public: true, Open: func(context.Context, *node.Held) (node.Handler, error) { return withConn, nil },
	}))
	eve := s.sdk("eve", nil)
	for id, want := range map[string]wire.Code{"pump": wire.Forbidden, "valve-1": wire.Forbidden, "tab": wire.OK, "game": wire.OK} {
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
		s.setVeto(func(q any) bool {
			j, isJoin := q.(node.PendingJoin)
			return !isJoin || j.Client.ID != "dora"
		})
		s.check(s.sdk("dora", nil).JoinForGood(s.ctx(), topic))
		want("with a self-made member", true)
		s.check(s.Admin.AddMember(s.ctx(), topic, bob))
		want("a room", false)
		s.check(s.Admin.AddMember(s.ctx(), topic, sensorID))
		want("as a member", true)
		s.check(s.Admin.RemoveMember(s.ctx(), topic, sensorID))
		want("after its removal", false)
		s.check(s.Admin.RemoveMember(s.ctx(), topic, bob))
		want("after the last member has left", true)
		s.check(s.Admin.AddMember(s.ctx(), topic, bob))
		want("a room again", false)
		s.check(s.Admin.RemoveMember(s.ctx(), topic, bob))
		want("a topic again", true)
		_, err := s.Admin.SetGroup(s.ctx(), topic, admin.GroupChange{History: admin.HistoryAll})
		s.check(err)
		want("with a setting", false)
	}
}

// A node that has never read which topics are rooms still serves devices, and lets none of them write to a user.
func TestDevicesWithoutTheStore(t *testing.T) {
	tier.Long(t, "real nodes wait for a database that has stopped")
	database := pgrig.Start(t)
	w := newWorld(t, 2, database.URL("imroute"), withoutOptions, func(cfg *node.Config) { cfg.MQTTOptions.Anonymous = true })
	s := &scene{world: w, t: t}
	enter := func(user string) *client.Client {
		s.check(s.Admin.AddMember(s.ctx(), room, wire.ClientID{ID: user}))
		c := s.sdk(user, nil)
		s.check(c.Join(s.ctx(), room))
		return c
	}
	ann, bob := enter("ann"), enter("bob")
	connect := func(id string, at *node.Node) *device {
		return &device{Client: mqtttest.Connect(t, at.MQTTAddr(), packet.Connect{Version: packet.V311, ClientID: id, CleanStart: true})}
	}
	display, sensor := connect("display", w.Nodes[0]), connect("sensor", w.Nodes[1])
	display.Subscribe("plant/temp", 0)
	database.Stop()
	for _, m := range [][2]string{{room, secret}, {"plant/temp", "21"}} {
		sensor.Send(&packet.Publish{Topic: m[0], Payload: []byte(m[1])})
	}
	if got := display.Receive(); string(got.Payload) != "21" {
		t.Errorf("the other device gets %+v", got)
	}
	_, err := bob.SendTo(s.ctx(), client.ToGroup(room), []byte(mark))
	s.check(err)
	if s.sdkGets(ann, secret, mark) {
		t.Error("the sensor has written into the room")
	}
}
