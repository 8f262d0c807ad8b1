package doortest

import (
	"context"

	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/wait"
)

// entrance is a way on which sam sends the secret to rita.
type entrance struct {
	name   string
	asks   string // the policy's methods and the MQTT state's commands that it exercises
	direct bool   // the message goes to rita, and not to the room
	stored bool   // the store has a part in it
	// open connects sam. The result sends, and returns once the cluster has decided.
	open func(s *scene) (send func())
	// revises prepares the message that the secret goes into, before the rule. nil: it is a new message.
	revises func(s *scene)
}

var entrances = []entrance{
	{name: "send", asks: "MayConnect ScreenMessage MaySend", open: bySDK(client.ToGroup(room))},
	{name: "keep", stored: true, open: bySDK(client.ToGroup(room), client.Keep())},
	{name: "QoS 0", asks: "ScreenPublish MayPublish MayWrite MayUseTopic", open: byMQTT(room, 0, false)},
	{name: "QoS 1", asks: "MaySpeak Publish", stored: true, open: byMQTT(room, 1, false)},
	{name: "retain", stored: true, open: byMQTT(room, 0, true)},
	{name: "will", asks: "MayPublishWill Open Close", stored: true, open: byWill},
	{name: "delayed will", asks: "Expire", stored: true, open: byDelayedWill},
	{name: "direct", asks: "Blocks", direct: true, stored: true, open: bySDK(client.ToClient("rita"), client.Keep())},
	{name: "inbox", direct: true, stored: true, open: byMQTT("$u/rita", 1, false)},
	{name: "HTTP with QoS 0", open: byHTTP(0)},
	{name: "HTTP with QoS 1", stored: true, open: byHTTP(1)},
	{name: "edit", stored: true, revises: samHasSaid, open: byEdit},
	{name: "data", stored: true, revises: samHasSaid, open: byData},
	{name: "piece", stored: true, revises: samHasSaid, open: byPiece},
	{name: "reaction", stored: true, revises: samCanRead, open: byReaction},
	{name: "send in a slot", open: inSlot(bySDK(client.ToGroup(room)))},
	{name: "direct in a slot", direct: true, stored: true, open: inSlot(bySDK(client.ToClient("rita"), client.Keep()))},
}

func bySDK(to client.Address, options ...client.SendOption) func(*scene) func() {
	return func(s *scene) func() {
		sam := s.sdk("sam", nil)
		return func() {
			if sam != nil {
				_, _ = sam.SendTo(s.ctx(), to, []byte(secret), options...) // rita tells what became of it
			}
		}
	}
}

func byMQTT(topic string, qos byte, retain bool) func(*scene) func() {
	return func(s *scene) func() {
		sam := s.mqtt(clean("sam"))
		return func() { sam.publish(topic, secret, qos, retain) }
	}
}

// byHTTP is a back end that publishes in sam's name.
func byHTTP(qos uint32) func(*scene) func() {
	return func(s *scene) func() {
		return func() {
			_, _ = s.Admin.Publish(s.ctx(), admin.PublishRequest{ // rita tells what became of it
				Tenant: s.tenant, From: "sam", Topic: room, Payload: new(secret), QoS: qos,
				Properties: &admin.MQTTProperties{UserProperties: [][2]string{{"subject", secretSubject}}},
			})
		}
	}
}

func withWill(hello packet.Connect, delay uint32) packet.Connect {
	hello.Will = &packet.Will{Topic: room, Payload: []byte(secret), QoS: 1, Retain: true, Delay: delay, Properties: properties(secret)}
	return hello
}

// byWill resumes a session, which no quota refuses.
func byWill(s *scene) func() {
	sam := s.mqtt(withWill(persistent("sam"), 0))
	return func() {
		sam.Drop()
		wait.Until(s.t, "the store to note the end", func() bool { return s.session("sam").Node == "" })
	}
}

// byDelayedWill leaves a will that is due when its session ends. A rule comes while only the store has it.
func byDelayedWill(s *scene) func() {
	hello := withWill(persistent("sam/late"), s.delay)
	hello.SessionExpiry = s.delay
	sam := s.mqtt(hello)
	refused := sam.ended
	sam.Drop()
	wait.Until(s.t, "the store to note the end", func() bool {
		stored := s.session("sam/late")
		return stored == nil || stored.Node == ""
	})
	return func() {
		s.tooSlow = !refused && s.session("sam/late") == nil
		wait.Until(s.t, "the session to end", func() bool { return s.session("sam/late") == nil })
	}
}

// exit is a way on which rita gets the secret.
type exit struct {
	name   string
	asks   string
	stored bool
	// open makes rita ask for the room. The result reports whether the secret comes before any other of
	// these payloads.
	open func(s *scene) (gets func(until ...string) bool)
	say  func(s *scene) // nil: ann publishes the secret
}

var exits = []exit{
	{name: "join", asks: "ScreenJoin Join Enter HasGrant", open: toSDK},
	{name: "watch", asks: "MayWatch EnterWatch", open: toWatcher, say: func(s *scene) { s.mqtt(clean("ann/seen"), room) }},
	{name: "topic", asks: "ScreenSubscription Subscribe MayReceive", open: toSubscriber(clean("rita"), room)},
	{name: "filter", open: toSubscriber(clean("rita"), "+")},
	{name: "share", open: toSubscriber(clean("rita"), "$share/w/+")},
	{name: "window", asks: "Admits HidesFromFilters MayDeliver Recheck", open: toFullWindow},
	{name: "sync", asks: "MayRead MayFollow MayCatchUp MayAddItself CountsSelfMade", stored: true, open: toSync, say: keepSecret},
	{name: "queue", asks: "MayDequeue MayReadTopic Unsubscribe Ack", stored: true, open: toQueue("+")},
	{name: "queue of kept", stored: true, open: toQueue(room), say: keepSecret},
	{name: "queue of a share", stored: true, open: toQueue("$share/w/+")},
	{name: "hand-over", asks: "HandOver Sweep", stored: true, open: toQueue("$share/w/" + room), say: leaveJob},
	{name: "retained", stored: true, open: toLateSubscriber(clean("rita")), say: retainSecret},
	{name: "retained to a queue", stored: true, open: toLateSubscriber(persistent("rita")), say: retainSecret},
	{name: "join in a slot", open: inSlot(toSDK)},
	{name: "sync in a slot", stored: true, open: inSlot(toSync), say: keepSecret},
	{name: "replay", open: toReplay},
}

func keepSecret(s *scene)   { s.keep("group", room, secret) }
func retainSecret(s *scene) { s.ann.publish(room, secret, 1, true) }

func (s *scene) markLobby() { s.ann.publish(lobby, mark, 1, false) }

// joinBoth joins the lobby, and the room if the rule allows it. It returns when a publisher at any node reaches
// the client. Join alone does not wait for a slow node.
func (s *scene) joinBoth(c *client.Client) {
	s.t.Helper()
	_ = c.Join(s.ctx(), room)
	s.check(c.Join(s.ctx(), lobby))
	var newest uint64
	for _, n := range s.Nodes {
		newest = max(newest, n.Parts().Table.Applied())
	}
	for _, n := range s.Nodes {
		s.check(n.Parts().Table.WaitApplied(s.ctx(), newest))
	}
}

func toSDK(s *scene) func(...string) bool {
	rita := s.sdk("rita", nil)
	if rita != nil {
		s.joinBoth(rita)
	}
	return func(until ...string) bool {
		s.markLobby()
		return s.sdkGets(rita, until...)
	}
}

// toWatcher has another secret: that ann is in the room.
func toWatcher(s *scene) func(...string) bool {
	rita := s.sdk("rita", nil)
	if rita == nil {
		return func(...string) bool { return false }
	}
	ctx, began, seen := s.ctx(), make(chan struct{}), make(chan bool, 1)
	go func() {
		watching, stop := context.WithCancel(ctx)
		defer stop()
		first, saw := true, false
		_ = rita.WatchGroup(watching, room, func(m client.Members) {
			if first {
				first = false
				close(began)
			}
			if saw = len(m.Joined) > 0; saw {
				stop()
			}
		})
		if first {
			close(began)
		}
		seen <- saw
	}()
	<-began
	return func(...string) bool {
		saw := <-seen
		s.check(ctx.Err())
		return saw
	}
}

func toSubscriber(hello packet.Connect, filter string) func(*scene) func(...string) bool {
	return func(s *scene) func(...string) bool {
		rita := s.mqtt(hello, filter, lobby)
		return func(until ...string) bool {
			s.markLobby()
			return rita.gets(until...)
		}
	}
}

// toFullWindow makes the secret wait at rita's node, behind a message that she has not acknowledged.
func toFullWindow(s *scene) func(...string) bool {
	hello := clean("rita")
	hello.ReceiveMaximum = 1
	gets := toSubscriber(hello, "+")(s)
	s.ann.publish(lobby, "first", 1, false)
	return gets
}

func toSync(s *scene) func(...string) bool {
	if rita := s.sdk("rita", nil); rita != nil {
		_ = rita.JoinForGood(s.ctx(), room)
		s.check(rita.Close(s.ctx()))
	}
	return func(until ...string) bool {
		s.keep("client", "rita", mark)
		return s.sdkGets(s.sdk("rita", &client.Sync{}), until...)
	}
}

func toQueue(filter string) func(*scene) func(...string) bool {
	return func(s *scene) func(...string) bool {
		s.mqtt(persistent("rita"), filter, lobby).leave()
		return func(until ...string) bool {
			rita := s.mqtt(persistent("rita"), lobby)
			s.markLobby()
			return rita.gets(until...)
		}
	}
}

// leaveJob ends another member of the share while it has the secret in its queue.
func leaveJob(s *scene) {
	s.t.Helper()
	worker := s.mqtt(persistent("ann/worker"), "$share/w/"+room)
	s.ann.publish(room, secret, 1, false) // a connected member comes first
	worker.gets(secret)
	worker.Drop()
	s.check(s.Admin.DeleteMQTTSession(s.ctx(), s.id("ann/worker")))
	// Ended queues are swept in their order. So the job has moved once a later one has.
	first, second := s.mqtt(persistent("ann/first"), "$share/w/later"), s.mqtt(persistent("ann/second"), "$share/w/later")
	s.ann.publish("later", mark, 1, false)
	first.gets(mark)
	first.Drop()
	s.check(s.Admin.DeleteMQTTSession(s.ctx(), s.id("ann/first")))
	second.gets(mark)
}

func toLateSubscriber(hello packet.Connect) func(*scene) func(...string) bool {
	return func(s *scene) func(...string) bool {
		return func(until ...string) bool { return toSubscriber(hello, "+")(s)(until...) }
	}
}
