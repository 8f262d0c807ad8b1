package mqttlogintest

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/passwd"
	"imroute/raftfsm"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// scene is a node on which ann, bob and eve may do everything but read and write below locked/.
type scene struct {
	*testcluster.Cluster
	files
	t         *testing.T
	userLines string
}

const sceneACL = `topic read public/#
pattern devices/%c/#
user ann
topic #
topic $u/#
topic read $presence/#
topic deny locked/#
user bob
topic #
topic $SYS/#
topic deny locked/#
user eve
topic #
topic $u/#
topic deny locked/#
`

// looksLikeToken has the form of a JWT.
const looksLikeToken = "eyJhbGciOiJub25lIn0.e30.c2ln"

func TestLogins(t *testing.T) {
	users := linesOf(t, "ann", "bob", "eve") + lineOf(t, passwd.Argon2id, "argon", passwordOf("argon")) +
		lineOf(t, passwd.PBKDF2, "jwt", looksLikeToken)
	f := newFiles(t, users, sceneACL)
	cluster := testcluster.Start(t, 1, f.use, func(cfg *node.Config) { cfg.MQTTOptions.Anonymous = true })
	for _, story := range []struct {
		name string
		tell func(*scene)
	}{
		{"tokens work beside the files", tokensBeside},
		{"an id takes nothing from an SDK client", idOfSDKClient},
		{"an id takes nothing from another user", idOfAnotherUser},
		{"a token cannot take the id of an account", reservedIDs},
		{"an assigned id resumes its session", assignedID},
		{"direct messages and presence need a line", reservedTopics},
		{"a forbidden will is dropped", forbiddenWill},
		{"a share passes over who may not read", shareOfReaders},
		{"who may not read takes nothing from an absent member", shareOfAbsentReader},
		{"a persistent session leaves a share with its rights", shareAfterLostRights},
		{"a persistent member of a share gets what is retained with QoS 0", retainedToShare},
		{"a removed user is disconnected", removedUser},
		{"a faulty file leaves the former in force", faultyFile},
		{"a fleet shares one name", fleet},
	} {
		t.Run(story.name, func(t *testing.T) { story.tell(&scene{cluster, f, t, users}) })
	}
}

func (s *scene) connect(hello packet.Connect, filters ...string) *mqtttest.Client {
	s.t.Helper()
	c := mqtttest.Connect(s.t, s.Nodes[0].MQTTAddr(), hello)
	for _, filter := range filters {
		c.Subscribe(filter, 1)
	}
	return c
}

func (s *scene) answerTo(hello packet.Connect) packet.Reason {
	s.t.Helper()
	c := mqtttest.Dial(s.t, s.Nodes[0].MQTTAddr(), hello.Version)
	defer c.Drop()
	return c.Login(hello).Reason
}

func (s *scene) token(id string) string {
	issued, err := s.Admin.ClientToken(s.t.Context(), wire.ClientID{ID: id}, time.Hour, auth.Lists{Join: &[]string{"*"}})
	check(s.t, err)
	return issued.Token
}

func (s *scene) sdk(id string) (*client.Client, error) {
	cfg := client.Config{
		Addrs: []string{s.Nodes[0].Addrs().ClientTCP}, Client: id, Token: s.token(id), DisableReconnect: true, Timeout: wire.MaxTimeout,
	}
	c, err := client.Dial(s.t.Context(), cfg)
	if err == nil {
		s.t.Cleanup(func() { _ = c.Close(context.Background()) })
	}
	return c, err
}

func retainedToShare(s *scene) {
	member, publisher := s.connect(persistent(as("ann", "worker")), "$share/workers/level"), s.connect(as("bob", "gauge"))
	publisher.TryPublish(packet.Publish{Topic: "level", Payload: []byte("by MQTT"), Retain: true})
	member.Take("level", "by MQTT")
	_, err := s.Admin.Publish(s.t.Context(), admin.PublishRequest{Topic: "level", Payload: new("by HTTP"), Retain: true})
	check(s.t, err)
	member.Take("level", "by HTTP")
	member.Unsubscribe("$share/workers/level")
	publisher.PublishWith(packet.Publish{Topic: "level", QoS: 1, Retain: true})
}

func wantRefused(t *testing.T, c *mqtttest.Client, filter string) {
	t.Helper()
	ack := c.TrySubscribe(packet.Subscribe{Subscriptions: []packet.Subscription{{Filter: filter, QoS: 1}}})
	if ack.Reasons[0] != packet.NotAuthorized {
		t.Errorf("a subscription to %s: %v", filter, ack.Reasons[0])
	}
}

func tokensBeside(s *scene) {
	for _, name := range []string{"ann", "stranger"} {
		hello := as(name, "t")
		hello.Password = []byte(s.token("tom"))
		if !mayPublish(s.connect(hello), "locked/door") {
			s.t.Errorf("the ACL file confines a token with the user name %s", name)
		}
	}
	s.connect(as("argon", "c"))
	for name, want := range map[string]packet.Reason{
		"jwt": packet.Success, "ann": packet.BadUserNameOrPassword, "": packet.BadUserNameOrPassword,
	} {
		hello := as(name, "c")
		hello.Password = []byte(looksLikeToken)
		if got := s.answerTo(hello); got != want {
			s.t.Errorf("user %q with a password like a token: %v, want %v", name, got, want)
		}
	}
}

// idOfSDKClient tries the ids of an SDK user, also under the same name in the password file.
func idOfSDKClient(s *scene) {
	ctx := s.t.Context()
	_, err := s.Admin.SetGroup(ctx, "team", admin.GroupChange{Access: admin.AccessMembers})
	check(s.t, err)
	check(s.t, s.Admin.AddMember(ctx, "team", wire.ClientID{ID: "ann"}))
	phone, err := s.sdk("ann/phone")
	check(s.t, err)
	sender := s.connect(as("eve", "sender"))
	sender.Publish("$u/ann", "unread", 1)

	var others []*mqtttest.Client
	for _, user := range []string{"ann", "eve", ""} {
		for _, id := range []string{"ann", "phone", "ann/phone"} {
			c := s.connect(persistent(as(user, id)), "#")
			for _, filter := range []string{"$u/ann", "$u/ann/phone", "$u/#", "team"} {
				wantRefused(s.t, c, filter)
			}
			others = append(others, c)
		}
	}
	_, err = phone.SendTo(ctx, client.ToGroup("team"), []byte("for members"), client.Keep())
	check(s.t, err)
	sender.Publish("$u/ann/phone", "still there?", 1)
	for last := ""; last != "still there?"; {
		m, err := phone.Receive(ctx)
		check(s.t, err)
		last = string(m.Payload)
	}
	sender.Publish("public/end", "end", 1)
	for _, c := range others {
		c.Take("public/end", "end")
	}
}

func idOfAnotherUser(s *scene) {
	s.connect(persistent(as("bob", "meter")), "jobs").Disconnect()
	online := s.connect(as("bob", "lamp"))
	s.connect(as("ann", "boss")).Publish("jobs", "for bob", 1)
	for _, user := range []string{"eve", ""} {
		for _, id := range []string{"meter", "lamp", "bob~meter", "mqtt~bob~meter"} {
			if s.connect(persistent(as(user, id))).Connack.SessionPresent {
				s.t.Errorf("user %q has found a session under %q", user, id)
			}
			s.connect(as(user, id)).Disconnect() // a clean start discards the own session only
		}
	}
	online.Ping()
	s.connect(persistent(as("bob", "meter"))).Take("jobs", "for bob")
	s.connect(as("bob", "lamp"))
	online.ExpectClose(packet.SessionTakenOver)
}

func reservedIDs(s *scene) {
	device := s.connect(as("bob", "valve"))
	if _, err := s.sdk("mqtt~bob~valve"); err == nil || !strings.Contains(err.Error(), "reserved") {
		s.t.Errorf("an SDK client: %v", err)
	}
	hello := as("", "mqtt~bob~valve")
	hello.Password = []byte(s.token("mqtt~bob~valve"))
	if got := s.answerTo(hello); got != packet.BadUserNameOrPassword {
		s.t.Errorf("an MQTT client with a token: %v", got)
	}
	device.Ping()
}

func assignedID(s *scene) {
	first := s.connect(persistent(as("", "")))
	id := first.Connack.AssignedClientID
	if !mayPublish(first, "devices/"+id) {
		s.t.Errorf("%%c is not the assigned id %q", id)
	}
	first.Disconnect()
	if !s.connect(persistent(as("", id))).Connack.SessionPresent {
		s.t.Errorf("the session of %q is gone", id)
	}
}

func reservedTopics(s *scene) {
	ann, bob := s.connect(as("ann", "a"), "$presence/nobody"), s.connect(as("bob", "b"), "$u/mqtt~bob~b")
	ann.Take("$presence/nobody", `{"client":"nobody","online":false}`)
	wantRefused(s.t, bob, "$presence/nobody")
	for qos := range byte(3) {
		ann.Publish("$u/mqtt~bob~b", "hello", qos)
		bob.Take("$u/mqtt~bob~b", "hello")
	}
	for topic, want := range map[string]bool{"$u/ann": false, "$SYS/broker/version": false, "$SYS/broker/connection/b/state": true} {
		if mayPublish(bob, topic) != want {
			s.t.Errorf("bob may publish to %s: want %t", topic, want)
		}
	}
}

func forbiddenWill(s *scene) {
	watcher := as("", "w")
	watcher.Password = []byte(s.token("tom"))
	tom := s.connect(watcher, "locked/#")
	hello := as("bob", "bridge")
	hello.Will = &packet.Will{Topic: "locked/state", Payload: []byte("gone"), QoS: 1}
	s.connect(hello).Drop()
	s.connect(as("bob", "bridge")) // waits for a will
	tom.Publish("locked/end", "end", 1)
	tom.Take("locked/end", "end")
}

func shareOfReaders(s *scene) {
	sender := s.connect(as("ann", "sender"))
	for name, kind := range map[string]func(packet.Connect) packet.Connect{
		"clean": func(hello packet.Connect) packet.Connect { return hello }, "stored": persistent,
	} {
		topic := "work/" + name
		s.connect(as("", "outsider-"+name), "$share/w/"+topic)
		sender.Publish(topic, "for nobody", 1)
		worker := s.connect(kind(as("bob", "worker-"+name)), "$share/w/"+topic)
		left := map[string]bool{}
		for job := range 6 {
			left[fmt.Sprint(job)] = true
			sender.Publish(topic, fmt.Sprint(job), 1)
		}
		for len(left) > 0 {
			m := worker.Receive()
			worker.Acknowledge(m)
			delete(left, string(m.Payload))
		}
	}
}

func shareOfAbsentReader(s *scene) {
	const share = "$share/w/tasks/#"
	s.connect(persistent(as("bob", "absent")), share).Disconnect()
	s.connect(as("", "clean"), share)
	wantRefused(s.t, s.connect(persistent(as("", "stored"))), share)
	wantRefused(s.t, s.connect(persistent(as("eve", "partly"))), "$share/w/+/door")
	s.wantAllTasks("tasks/1", "absent")
}

// wantAllTasks publishes while bob's persistent session is away, which must then get everything.
func (s *scene) wantAllTasks(topic, id string) {
	s.t.Helper()
	sender := s.connect(as("ann", "sender"))
	for task := range 6 {
		sender.Publish(topic, fmt.Sprint(task), 1)
	}
	worker := s.connect(persistent(as("bob", id)))
	for task := range 6 {
		worker.Take(topic, fmt.Sprint(task))
	}
}

func shareAfterLostRights(s *scene) {
	const share = "$share/w/chores/#"
	s.connect(persistent(as("bob", "keeps")), share).Disconnect()
	s.connect(persistent(as("eve", "away")), share).Disconnect()
	online := s.connect(persistent(as("eve", "online")), share)
	replace(s.t, s.acl, sceneACL+"topic deny chores/1\n")
	s.Nodes[0].Reload()
	online.ExpectClose(packet.NotAuthorized)
	s.connect(persistent(as("eve", "away")))
	wait.Until(s.t, "the session to leave the share", func() bool {
		page, err := s.Admin.MQTTSessions(s.t.Context(), admin.GroupQuery{})
		check(s.t, err)
		for _, session := range page.Sessions {
			if session.Client == "mqtt~eve~online" {
				return session.Stored.Subscriptions == 0
			}
		}
		return false
	})
	s.wantAllTasks("chores/1", "keeps")
	replace(s.t, s.acl, sceneACL)
	s.Nodes[0].Reload()
}

// removedUser writes in place as mosquitto_passwd does, and gives no signal.
func removedUser(s *scene) {
	replace(s.t, s.passwords, s.userLines+linesOf(s.t, "gone", "changed"))
	s.Nodes[0].Reload()
	wait.Until(s.t, "the new users", func() bool { return s.answerTo(as("gone", "c")) == packet.Success })
	hello := as("gone", "g")
	hello.Will = &packet.Will{Topic: "devices/g/state", Payload: []byte("will"), QoS: 1}
	gone, changed, ann := s.connect(hello), s.connect(as("changed", "c")), s.connect(as("ann", "stays"), "devices/g/#")

	check(s.t, os.WriteFile(s.passwords, []byte(s.userLines+lineOf(s.t, passwd.SHA512, "changed", "another")), 0o600))
	gone.ExpectClose(packet.NotAuthorized)
	changed.ExpectClose(packet.NotAuthorized)
	for _, user := range []string{"gone", "changed"} {
		if got := s.answerTo(as(user, "c")); got != packet.NotAuthorized {
			s.t.Errorf("%s comes back: %v", user, got)
		}
	}
	replace(s.t, s.passwords, s.userLines+linesOf(s.t, "gone"))
	s.Nodes[0].Reload()
	wait.Until(s.t, "the user to be back", func() bool { return s.answerTo(as("gone", "g")) == packet.Success }) // waits for a will
	ann.Publish("devices/g/state", "no will", 1)
	ann.Take("devices/g/state", "no will")
}

func faultyFile(s *scene) {
	ann := s.connect(as("ann", "a"))
	replace(s.t, s.acl, "user ann\ntopic locked/#\ntopic reed x\n")
	replace(s.t, s.passwords, "# nobody\nann:plain\n")
	s.Nodes[0].Reload()
	wait.For(s.t, "the node to name both lines", func() error {
		status, err := s.Admin.ClusterStatus(s.t.Context())
		if text := fmt.Sprint(status.Problems); !strings.Contains(text, "acl: line 3") || !strings.Contains(text, "passwords: line 2") {
			return fmt.Errorf("%s, %v", text, err)
		}
		return nil
	})
	if !mayPublish(ann, "open") || mayPublish(s.connect(as("ann", "b")), "locked/door") {
		s.t.Error("the former ACL file is not in force")
	}
	cfg := testcluster.Config(s.t)
	s.use(&cfg)
	if _, err := node.Start(s.t.Context(), cfg, nil); err == nil || !strings.Contains(err.Error(), s.passwords+": line 2") {
		s.t.Errorf("a node starts with a faulty file: %v", err)
	}
}

func fleet(s *scene) {
	tier.Long(s.t, "more clients than a user may have devices")
	const wave = 50
	for first := 0; first <= raftfsm.MaxDevices; first += wave {
		var clients []*mqtttest.Client
		for i := range wave {
			hello := as("argon", fmt.Sprint("device-", first+i))
			c := mqtttest.Dial(s.t, s.Nodes[0].MQTTAddr(), hello.Version)
			c.Send(&hello)
			clients = append(clients, c)
		}
		for _, c := range clients {
			if ack := c.Expect(packet.CONNACK).(*packet.Connack); ack.Reason != packet.Success {
				s.t.Fatalf("after %d clients: %v %s", first, ack.Reason, ack.ReasonString)
			}
		}
	}
}
