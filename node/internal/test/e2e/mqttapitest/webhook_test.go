package mqttapitest

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/api"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/webhook"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

const secret = "a secret for the tests"

// receiver is a back end. It keeps each event once.
type receiver struct {
	url string

	mu      sync.Mutex
	down    bool
	refused int             // requests
	offered []webhook.Event // by the last of them
	events  []webhook.Event
	ids     map[string]bool
	repeats int
	largest int // batch
}

func newReceiver(t *testing.T) *receiver {
	r := &receiver{ids: map[string]bool{}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		raw, err := io.ReadAll(req.Body)
		if err != nil {
			return // the node has stopped
		}
		var body struct{ Events []webhook.Event }
		err = webhook.Verify(secret, req.Header.Get(webhook.SignatureHeader), raw, time.Now(), 0)
		if err != nil || json.Unmarshal(raw, &body) != nil {
			t.Errorf("the request %s: %v", raw, err)
		}
		w.WriteHeader(r.take(body.Events))
	}))
	t.Cleanup(server.Close)
	r.url = server.URL
	return r
}

func (r *receiver) take(events []webhook.Event) (status int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.down {
		r.refused, r.offered = r.refused+1, events
		return http.StatusServiceUnavailable
	}
	r.largest = max(r.largest, len(events))
	for _, e := range events {
		if r.ids[e.ID] {
			r.repeats++
			continue
		}
		r.ids[e.ID], r.events = true, append(r.events, e)
	}
	return http.StatusNoContent
}

func (r *receiver) setDown(down bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.down, r.refused = down, 0
}

func (r *receiver) awaitRefusal(t *testing.T) {
	t.Helper()
	wait.Until(t, "a request", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.refused > 0
	})
}

// until returns the new events up to the one with this payload, and their payloads.
func (r *receiver) until(t *testing.T, last string) (events []webhook.Event, payloads []string) {
	t.Helper()
	wait.Until(t, "the event "+last, func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		for len(r.events) > 0 && !slices.Contains(payloads, last) {
			e := r.events[0]
			text := e.Publish.Payload
			if text == nil {
				text = e.Publish.PayloadB64
			}
			r.events, events, payloads = r.events[1:], append(events, e), append(payloads, *text)
		}
		return slices.Contains(payloads, last)
	})
	return events, payloads
}

func (r *receiver) config(topics ...string) func(*node.Config) {
	return func(cfg *node.Config) {
		testcluster.WithMQTT(cfg)
		cfg.Webhook = node.Webhook{URL: r.url, Secret: secret, Events: []string{webhook.Publish}, Topics: topics}
	}
}

// tap returns the webhook's session in a tenant.
func (b broker) tap(tenant string) (s admin.MQTTSession) {
	b.t.Helper()
	page, err := b.Admin.MQTTSessions(b.t.Context(), admin.GroupQuery{Tenant: tenant})
	b.check(err)
	for _, one := range page.Sessions {
		if one.Client == "$webhook" {
			return one
		}
	}
	return s
}

func (b broker) awaitProblem(part string) {
	b.t.Helper()
	wait.Until(b.t, "the problem "+part, func() bool {
		status, err := b.Admin.ClusterStatus(b.t.Context())
		return err == nil && strings.Contains(strings.Join(status.Problems, "\n"), part)
	})
}

func numbers(from, to int) (all []string) {
	for i := from; i < to; i++ {
		all = append(all, fmt.Sprint(i))
	}
	return all
}

func TestWebhook(t *testing.T) {
	r := newReceiver(t)
	c := testcluster.Start(t, 1, r.config("sensors/#", "sensors/+/t", "$tenant/acme/lamps/+"))
	for _, story := range []struct {
		name string
		run  func(broker, *receiver)
	}{
		{"each kind of message, from the first one on", eachKind},
		{"an outage", outage},
		{"what is removed while it waits", removedWhileWaiting},
		{"no client takes the session", sessionIsReserved},
		{"the operator discards the queue", discardQueue},
	} {
		t.Run(story.name, func(t *testing.T) { story.run(broker{c, t}, r) })
	}
}

func eachKind(b broker, r *receiver) {
	began := time.Now().Add(-time.Minute)
	hello := packet.Connect{Version: packet.V5, ClientID: "s1", CleanStart: true}
	hello.Will = &packet.Will{Topic: "sensors/1/state", Payload: []byte("will")}
	d := mqtttest.Connect(b.t, b.Nodes[0].MQTTAddr(), hello)
	d.Send(
		&packet.Publish{Topic: "sensors/1/t", Payload: []byte("QoS 0")},
		&packet.Publish{Topic: "other", Payload: []byte("no match")},
		&packet.Publish{Topic: "lamps/1", Payload: []byte("another tenant's filter")},
		&packet.Publish{Topic: "sensors/1/t", Payload: []byte("retained"), Retain: true},
	)
	props := packet.Properties{User: []packet.UserProperty{{Name: "unit", Value: "C"}}}
	d.PublishWith(packet.Publish{Topic: "sensors/1/t", Payload: []byte{0xff}, QoS: 1, Properties: props})
	d.Publish("sensors", "QoS 2", 2)
	d.Drop()
	events, payloads := r.until(b.t, "will")
	b.same("payloads", payloads, []string{"QoS 0", "retained", "/w==", "QoS 2", "will"})
	b.same("retain", events[1].Publish.Retain, true)
	e := events[2]
	b.same("the event", e, webhook.Event{
		ID: e.ID, Event: "publish", Time: e.Time, Node: "n1", Client: "s1",
		Publish: &admin.PublishedMessage{
			Topic: "sensors/1/t", PayloadB64: new("/w=="), Properties: &admin.MQTTProperties{UserProperties: [][2]string{{"unit", "C"}}},
		},
	})
	if e.Time.Before(began) || e.Time.After(time.Now().Add(time.Minute)) {
		b.t.Errorf("the time is %v", e.Time)
	}

	away := b.device(0, "away", 60)
	away.Subscribe("sensors/#", 0)
	away.Subscribe("sensors/2", 1)
	away.Disconnect()
	b.publish(admin.PublishRequest{Topic: "sensors/2"}, "HTTP")
	b.publish(admin.PublishRequest{Topic: "sensors/2", QoS: 1}, "HTTP with QoS 1")
	_, err := b.Admin.Send(b.t.Context(), admin.SendRequest{Kind: "group", To: "sensors/3", Payload: new("kept"), Keep: true})
	b.check(err)
	_, payloads = r.until(b.t, "kept")
	b.same("payloads", payloads, []string{"HTTP", "HTTP with QoS 1", "kept"})
	away = b.device(0, "away", 60)
	away.Take("sensors/2", "HTTP with QoS 1") // the copy with QoS 0 was for the webhook alone
	away.Disconnect()
	b.check(b.Admin.DeleteMQTTSession(b.t.Context(), wire.ClientID{ID: "away"}))

	b.publish(admin.PublishRequest{Tenant: "acme", Topic: "sensors/1", QoS: 1}, "another tenant's filter")
	b.publish(admin.PublishRequest{Tenant: "acme", Topic: "lamps/1", QoS: 1}, "of acme")
	events, _ = r.until(b.t, "of acme")
	if len(events) != 1 || events[0].Tenant != "acme" {
		b.t.Errorf("the events of acme: %+v", events)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	b.same("repeats without a failure", r.repeats, 0)
}

// outage queues more than the holder has in memory.
func outage(b broker, r *receiver) {
	const many = 2500
	r.setDown(true)
	d := b.device(0, "s1", 0)
	for _, n := range numbers(0, many-1) {
		d.Send(&packet.Publish{Topic: "sensors/1", Payload: []byte(n)})
	}
	d.Publish("sensors/1", fmt.Sprint(many-1), 1)
	b.same("queued", b.tap("").Stored.Queued >= many, true)
	b.awaitProblem("does not accept an MQTT message")
	r.setDown(false)
	_, payloads := r.until(b.t, fmt.Sprint(many-1))
	b.same("payloads", payloads, numbers(0, many))
	wait.Until(b.t, "an empty queue", func() bool { return b.tap("").Stored.Queued == 0 })
	r.mu.Lock()
	defer r.mu.Unlock()
	b.same("the largest batch", r.largest, 100)
}

func removedWhileWaiting(b broker, r *receiver) {
	ctx := b.t.Context()
	private := func(group string) {
		_, err := b.Admin.SetGroup(ctx, group, admin.GroupChange{Access: admin.AccessMembers})
		b.check(err)
	}
	b.check(b.Admin.AddMember(ctx, "sensors/shared", wire.ClientID{ID: "$webhook"}))
	r.setDown(true)
	b.publish(admin.PublishRequest{Topic: "sensors/1", From: "eve", QoS: 1}, "of a deleted user")
	b.publish(admin.PublishRequest{Topic: "sensors/secret", QoS: 1}, "of a private group")
	b.publish(admin.PublishRequest{Topic: "sensors/shared", QoS: 1}, "for a member")
	private("sensors/secret")
	private("sensors/shared")
	_, err := b.Admin.ForgetUser(ctx, wire.ClientID{ID: "eve"})
	b.check(err)
	for range 2 { // the second request has begun after the changes
		r.setDown(true)
		r.awaitRefusal(b.t)
	}
	r.setDown(false)
	_, payloads := r.until(b.t, "for a member")
	b.same("payloads", payloads, []string{"for a member"})
}

func sessionIsReserved(b broker, r *receiver) {
	for _, hello := range []packet.Connect{{CleanStart: true}, {SessionExpiry: 60}} {
		hello.Version, hello.ClientID = packet.V5, "$webhook"
		if answer := mqtttest.Dial(b.t, b.Nodes[0].MQTTAddr(), packet.V5).Login(hello); !answer.Reason.Failed() {
			b.t.Errorf("%+v is accepted", hello)
		}
	}
	b.publish(admin.PublishRequest{Topic: "sensors/1", QoS: 1}, "still there")
	r.until(b.t, "still there")
}

func discardQueue(b broker, r *receiver) {
	r.setDown(true)
	b.publish(admin.PublishRequest{Topic: "sensors/1", QoS: 1}, "discarded")
	r.awaitRefusal(b.t)
	// A new session that subscribes before the former queue is freed inherits it, as any member of a share does.
	// The operator then repeats the command.
	const tries = 8
	for _, fresh := range numbers(0, tries) {
		b.check(b.Admin.DeleteMQTTSession(b.t.Context(), wire.ClientID{ID: "$webhook"}))
		wait.Until(b.t, "a new session", func() bool { return b.tap("").Stored.Subscriptions == 2 })
		b.publish(admin.PublishRequest{Topic: "sensors/1", QoS: 1}, fresh)
		if len(r.awaitOffer(b.t, fresh)) == 1 {
			r.setDown(false)
			r.until(b.t, fresh)
			return
		}
	}
	b.t.Error("the queue has kept its messages")
}

// awaitOffer returns the events of a refused request that has this payload.
func (r *receiver) awaitOffer(t *testing.T, payload string) (events []webhook.Event) {
	t.Helper()
	wait.Until(t, "a request with "+payload, func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		events = r.offered
		return slices.ContainsFunc(events, func(e webhook.Event) bool { return *e.Publish.Payload == payload })
	})
	return events
}

func TestFullQueueRefusesNobody(t *testing.T) {
	r := newReceiver(t)
	r.setDown(true)
	b := broker{testcluster.Start(t, 1, r.config("t"), func(cfg *node.Config) { cfg.Webhook.QueueBytes = 1 << 10 }), t}
	const many = 20
	d := b.device(0, "s1", 0)
	for _, n := range numbers(0, many) {
		b.same("PUBACK", d.TryPublish(packet.Publish{Topic: "t", Payload: []byte(n), QoS: 1}), packet.Success)
	}
	b.same("over HTTP", b.publish(admin.PublishRequest{Topic: "t", QoS: 1}, "dropped").Dropped, true)
	queue := b.tap("").Stored
	kept := int(queue.Queued)
	if kept == 0 || kept >= many || kept+int(queue.Dropped) != many+1 {
		t.Fatalf("the queue: %+v", queue)
	}
	b.awaitProblem("has missed MQTT messages")
	for _, want := range []string{fmt.Sprint("publish_lag ", kept), fmt.Sprint("publish_drops ", queue.Dropped)} {
		wait.Until(t, want, func() bool {
			_, metrics := b.call("GET", "/metrics", "", "")
			return strings.Contains(metrics, "imroute_webhook_"+want+"\n")
		})
	}
	r.setDown(false)
	wait.Until(t, "an empty queue", func() bool { return b.tap("").Stored.Queued == 0 })
	d.Publish("t", "later", 1)
	_, payloads := r.until(t, "later")
	b.same("payloads", payloads, append(numbers(0, kept), "later"))
}

// TestRestartWithOtherSettings: the queue survives, the new filters count, and the quota limits the queue.
func TestRestartWithOtherSettings(t *testing.T) {
	r := newReceiver(t)
	r.setDown(true)
	var cfg node.Config
	b := broker{testcluster.Start(t, 1, r.config("old"), func(c *node.Config) { cfg = *c }), t}
	b.publish(admin.PublishRequest{Topic: "old", QoS: 1}, "before")
	b.check(b.Admin.SetStoreQuota(t.Context(), "", 8<<10))
	testcluster.Stop(t, b.Nodes[0])

	r.config("new")(&cfg)
	b.Nodes[0] = testcluster.StartNode(t, cfg)
	d := b.device(0, "s1", 0)
	d.Publish("old", "no match", 1)
	d.Publish("new", "after", 1)
	for range 20 {
		d.Publish("new", strings.Repeat("x", 1<<10), 1)
	}
	r.setDown(false)
	_, payloads := r.until(t, "after")
	b.same("payloads", payloads, []string{"before", "after"})
}

func TestAnotherNodeContinues(t *testing.T) {
	tier.Long(t, "three nodes with a store")
	r := newReceiver(t)
	b := broker{testcluster.Start(t, 3, r.config("t/#")), t}
	wait.Until(t, "three copies of the store", func() bool {
		status, err := b.Admin.ClusterStatus(t.Context())
		return err == nil && status.Voters == 3 && status.Health == admin.HealthOK
	})
	holder := slices.IndexFunc(b.Nodes, func(n *node.Node) bool { return n.Name() == b.tap("").Node })
	publish := func(at, from, to int) {
		d := b.device(at%len(b.Nodes), "s1", 0)
		for _, n := range numbers(from, to) {
			d.Publish("t/1", n, 1)
		}
		d.Disconnect()
	}
	publish(holder+1, 0, 10)
	r.setDown(true)
	publish(holder+2, 10, 20)
	r.awaitRefusal(t)
	b.Nodes[holder].StepDown(t.Context())
	testcluster.Stop(t, b.Nodes[holder])
	publish(holder+1, 20, 30)
	r.setDown(false)
	events, payloads := r.until(t, "29")
	b.same("payloads", payloads, numbers(0, 30))
	if last := events[len(events)-1]; last.Node == b.Nodes[holder].Name() {
		t.Errorf("the last event comes from %s", last.Node)
	}
}

func TestBadSettings(t *testing.T) {
	const url = "http://127.0.0.1:1/"
	topic := func(text string) node.Webhook { return node.Webhook{URL: url, Secret: secret, Topics: []string{text}} }
	for want, hook := range map[string]node.Webhook{
		"without --webhook URL": {Topics: []string{"a"}},
		"need --webhook-topics": {URL: url, Secret: secret, Events: []string{"publish"}},
		"want a positive size":  {URL: url, Secret: secret, Topics: []string{"a"}, QueueBytes: -1},
		"not a whole level":     topic("a#"),
		"filter is empty":       topic("$tenant/acme"),
		"name each tenant":      topic("$tenant/+/a"),
		"must not contain":      topic("$tenant/a:b/c"),
		"nothing of $share/":    topic("$share/g/a"),
		"nothing of $u/":        topic("$tenant/acme/$u/#"),
		"128 levels":            topic(strings.Repeat("+/", 128) + "a"),
	} {
		cfg := testcluster.Config(t)
		cfg.Webhook = hook
		if _, err := node.New(cfg, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", hook, err, want)
		}
	}
}

// FuzzParseTopics: what is accepted is one valid filter, and nothing of the text is lost.
func FuzzParseTopics(f *testing.F) {
	for _, text := range []string{"a/#", "$tenant/acme/+/b", "$tenant//a", "$tenant/", "$share/g/a"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		byTenant, _ := api.ParseWebhookTopics([]string{text})
		for tenant, filters := range byTenant {
			got := filters[0]
			if packet.CheckFilter(got) != nil || text != got && text != "$tenant/"+tenant+"/"+got {
				t.Errorf("%q gives %q of tenant %q", text, got, tenant)
			}
		}
	})
}
