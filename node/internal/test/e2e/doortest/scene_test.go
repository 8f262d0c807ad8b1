package doortest

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/internal/access/accounts"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
)

// Each scene has a tenant of its own, with these names. Sam sends, rita receives, and no rule is ever
// about ann. The lobby is open to all: whoever gets the mark there has had everything before it.
const (
	room, lobby   = "room", "lobby"
	secret, mark  = "secret", "mark"
	secretSubject = "a property"
)

// world is a cluster whose hooks decide for each tenant.
type world struct {
	*testcluster.Cluster
	scenes sync.Map // by tenant
}

func newWorld(t *testing.T, size int, store string, changes ...func(*node.Config)) *world {
	w := &world{}
	w.Cluster = testcluster.Start(t, size, testcluster.WithMQTT, func(cfg *node.Config) {
		cfg.Store, cfg.Hooks.Timeout = store, 10*time.Second
		cfg.Timings.Heartbeat, cfg.Timings.Election = 2*time.Second, 2*time.Second // the scenes keep a small machine busy
		cfg.Hooks.BeforeMessage = func(_ context.Context, m *node.PendingMessage) error { return w.ask(m.From, m) }
		cfg.Hooks.BeforeJoin = func(_ context.Context, j node.PendingJoin) error { return w.ask(j.Client, j) }
		for _, change := range changes {
			change(cfg)
		}
	})
	return w
}

func (w *world) ask(who wire.ClientID, question any) error {
	found, _ := w.scenes.Load(who.Tenant)
	s := found.(*scene)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.vetoes != nil && who.User() != "ann" && s.vetoes(question) {
		return node.Refusal("vetoed")
	}
	if _, isJoin := question.(node.PendingJoin); isJoin && who.User() != "ann" {
		return s.joinAnswer
	}
	return nil
}

// scene is one attempt to pass a door.
type scene struct {
	began, said uint64 // the at and seq of the message that sam revises

	*world
	t       *testing.T
	tenant  string
	subject string     // the user whom the rule is about
	grants  auth.Lists // of the subject's next login
	listed  bool       // the subject logs in by its user name, and the ACL file has its rights
	slots   bool       // clients of the SDK are slots
	hides   bool       // those slots say that they hide the sender
	server  string     // the name of their holder; empty: "holder"
	logins  int
	ann     *device
	delay   uint32 // of a will, in seconds
	tooSlow bool   // that delay was over before the rule came

	mu         sync.Mutex
	vetoes     func(question any) bool // nil: the hooks allow everything
	joinAnswer error                   // of the join hook, unless it vetoes
}

func (w *world) newScene(t *testing.T, subject string) *scene {
	s := &scene{world: w, t: t, tenant: "t" + wire.NodeID(wire.NewID()).String(), subject: subject}
	w.scenes.Store(s.tenant, s)
	return s
}

func (s *scene) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *scene) ctx() context.Context {
	ctx, cancel := context.WithTimeout(s.t.Context(), mqtttest.Timeout)
	s.t.Cleanup(cancel)
	return ctx
}

func (s *scene) id(user string) wire.ClientID {
	if s.hasAccount(user) {
		return accounts.Named(s.subject, user).ID()
	}
	return wire.ClientID{Tenant: s.tenant, ID: user}
}

func (s *scene) hasAccount(id string) bool {
	return s.listed && (wire.ClientID{ID: id}).User() == s.subject
}

func (s *scene) setVeto(vetoes func(any) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.vetoes = vetoes
}

func (s *scene) setJoinAnswer(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.joinAnswer = err
}

func (s *scene) setAccess(group, access string) {
	s.t.Helper()
	_, err := s.Admin.SetGroup(s.ctx(), group, admin.GroupChange{Tenant: s.tenant, Access: access})
	s.check(err)
}

func (s *scene) addMembers(users ...string) {
	s.t.Helper()
	for _, user := range users {
		s.check(s.Admin.AddMember(s.ctx(), room, s.id(user)))
	}
}

// admit returns a token, and the nodes in turn.
func (s *scene) admit(id string) (token string, at *node.Node) {
	s.t.Helper()
	var grants auth.Lists
	if s.id(id).User() == s.subject {
		grants = s.grants
	}
	issued, err := s.Admin.ClientToken(s.ctx(), s.id(id), time.Hour, grants)
	s.check(err)
	s.logins++
	return issued.Token, s.Nodes[s.logins%len(s.Nodes)]
}

// sdk returns nil if the client is banned.
func (s *scene) sdk(id string, sync *client.Sync) *client.Client {
	s.t.Helper()
	token, at := s.admit(id)
	cfg := client.Config{
		Addrs: []string{at.Addrs().ClientTCP}, Tenant: s.tenant, Client: id, Token: token, Sync: sync,
		DisableReconnect: true, Timeout: mqtttest.Timeout,
	}
	if s.slots {
		cfg.DialContext = s.slotDialer()
	}
	c, err := client.Dial(s.ctx(), cfg)
	if err != nil && wire.ErrorOf(err, wire.None).Code == wire.Kicked {
		return nil
	}
	s.check(err)
	s.t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}

// device is an MQTT client that the node may refuse or disconnect at any time. Its methods do nothing then.
type device struct {
	*mqtttest.Client
	ended bool
	got   []*packet.Publish
}

func clean(id string) packet.Connect { return packet.Connect{ClientID: id, CleanStart: true} }

func persistent(id string) packet.Connect { return packet.Connect{ClientID: id, SessionExpiry: 3600} }

// mqtt connects, and asks for subscriptions with QoS 1.
func (s *scene) mqtt(hello packet.Connect, filters ...string) *device {
	s.t.Helper()
	token, at := s.admit(hello.ClientID)
	hello.Version, hello.Password = packet.V5, []byte(token)
	if s.hasAccount(hello.ClientID) {
		hello.UserName, hello.Password = packet.Some(s.subject), nil
	}
	d := &device{Client: mqtttest.Dial(s.t, at.MQTTAddr(), packet.V5)}
	d.ended = d.Login(hello).Reason.Failed()
	for _, f := range filters {
		subscribe := &packet.Subscribe{PacketID: d.NewID(), Subscriptions: []packet.Subscription{{Filter: f, QoS: 1}}}
		d.exchange(subscribe, packet.SUBACK)
	}
	return d
}

func (d *device) send(p packet.Packet) {
	if !d.ended {
		_ = d.Conn.SetWriteDeadline(time.Now().Add(mqtttest.Timeout))
		_, _ = d.Conn.Write(p.Append(nil, packet.V5)) // the next read tells of an end
	}
}

// next returns the next packet, or nil at the end of the connection. It notes the messages.
func (d *device) next() packet.Packet {
	if d.ended {
		return nil
	}
	p := d.NextOrEnd()
	d.ended = p == nil
	if m, ok := p.(*packet.Publish); ok {
		d.got = append(d.got, m)
	}
	return p
}

// exchange returns the answer to p, or nil at the end of the connection.
func (d *device) exchange(p packet.Packet, answer packet.Type) packet.Packet {
	d.send(p)
	for {
		if p := d.next(); p == nil || p.Type() == answer {
			return p
		}
	}
}

// publish returns once the node has decided.
func (d *device) publish(topic, payload string, qos byte, retain bool) {
	p := &packet.Publish{Topic: topic, Payload: []byte(payload), QoS: qos, Retain: retain, Properties: properties(payload)}
	if qos == 0 { // a later message tells
		d.send(p)
		p = &packet.Publish{Topic: "nowhere", QoS: 1}
	}
	p.PacketID = d.NewID()
	d.exchange(p, packet.PUBACK)
}

func properties(payload string) packet.Properties {
	if payload != secret {
		return packet.Properties{}
	}
	return packet.Properties{User: []packet.UserProperty{{Name: "subject", Value: secretSubject}}}
}

func (d *device) leave() {
	d.exchange(&packet.Disconnect{}, packet.CONNECT) // no server sends that
	d.Drop()
}

// gets acknowledges messages until one has one of these payloads. It reports whether that is the secret.
func (d *device) gets(until ...string) bool {
	for {
		for _, m := range d.got {
			if slices.Contains(until, string(m.Payload)) {
				return string(m.Payload) == secret
			}
			if m.QoS > 0 {
				d.send(&packet.Ack{Kind: packet.PUBACK, PacketID: m.PacketID})
			}
		}
		d.got = nil
		if d.next() == nil {
			return false
		}
	}
}

// sdkGets is device.gets for a client of the SDK, which may be nil.
func (s *scene) sdkGets(c *client.Client, until ...string) bool {
	s.t.Helper()
	for ctx := s.ctx(); c != nil; {
		m, err := c.Receive(ctx)
		if err != nil {
			s.check(ctx.Err())
			return false
		}
		if slices.Contains(until, string(m.Payload)) {
			return string(m.Payload) == secret
		}
	}
	return false
}

// keep stores a message of the back end.
func (s *scene) keep(kind, to, payload string) {
	s.t.Helper()
	result, err := s.Admin.Send(s.ctx(), admin.SendRequest{Tenant: s.tenant, Kind: kind, To: to, Payload: &payload, Keep: true, TimeoutMS: 30_000})
	if err != nil {
		s.t.Fatalf("%+v: %v", result, err)
	}
}

// session returns the stored session of a client, or nil.
func (s *scene) session(id string) *admin.MQTTSession {
	s.t.Helper()
	page, err := s.Admin.MQTTSessions(s.ctx(), admin.GroupQuery{Tenant: s.tenant})
	s.check(err)
	for _, one := range page.Sessions {
		if one.Client == s.id(id).ID {
			return &one
		}
	}
	return nil
}
