package mqttapitest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
)

// broker is a cluster with the test that uses it.
type broker struct {
	*testcluster.Cluster
	t *testing.T
}

func (b broker) check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b broker) same(what string, got, want any) {
	b.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		b.t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// device connects an MQTT 5 client to a node. With an expiry, its session is persistent.
func (b broker) device(at int, id string, expiry uint32) *mqtttest.Client {
	b.t.Helper()
	hello := packet.Connect{Version: packet.V5, ClientID: id, CleanStart: expiry == 0, SessionExpiry: expiry}
	return mqtttest.Connect(b.t, b.Nodes[at].MQTTAddr(), hello)
}

func (b broker) publish(q admin.PublishRequest, payload string) admin.PublishResult {
	b.t.Helper()
	q.SetPayload([]byte(payload))
	result, err := b.Admin.Publish(b.t.Context(), q)
	b.check(err)
	return result
}

func (b broker) retainedTopics(tenant, filter string) (topics []string) {
	b.t.Helper()
	page, err := b.Admin.Retained(b.t.Context(), filter, admin.GroupQuery{Tenant: tenant, Limit: admin.MaxPage})
	b.check(err)
	for _, m := range page.Messages {
		topics = append(topics, m.Topic)
	}
	return topics
}

func statusOf(err error) admin.Status {
	if e, ok := errors.AsType[*admin.Error](err); ok {
		return e.Status
	}
	return ""
}

const maxPayload = 4 << 10

func TestAPI(t *testing.T) {
	c := testcluster.Start(t, 1, testcluster.WithMQTT, func(cfg *node.Config) { cfg.MaxPayload = maxPayload })
	for _, story := range []struct {
		name string
		run  func(broker)
	}{
		{"live, before there is a store", live},
		{"queues and shares", queuesAndShares},
		{"properties and bytes", propertiesAndBytes},
		{"the sender's own connection", senderIsConnected},
		{"deleting by a filter", deleteByFilter},
		{"deleting in groups with rules", deleteDespiteRules},
		{"bad requests", badRequests},
	} {
		t.Run(story.name, func(t *testing.T) { story.run(broker{c, t}) })
	}
}

func live(b broker) {
	b.same("without a subscriber", b.publish(admin.PublishRequest{Topic: "live"}, "lost").Result, admin.PublishNoSubscribers)
	lamp := b.device(0, "lamp", 0)
	lamp.Subscribe("live", 2)
	for qos := range uint32(3) {
		b.same("result", b.publish(admin.PublishRequest{Topic: "live", QoS: qos}, "on").Result, admin.PublishDelivered)
		b.same("QoS", lamp.Take("live", "on").QoS, byte(qos))
	}
}

func queuesAndShares(b broker) {
	away := b.device(0, "away", 60)
	away.Subscribe("jobs/#", 1)
	away.Disconnect()
	job := admin.PublishRequest{Topic: "jobs/a", QoS: 1}
	b.same("for a queue", b.publish(job, "1").Result, admin.PublishStored)
	b.same("with QoS 0", b.publish(admin.PublishRequest{Topic: "jobs/a"}, "lost").Result, admin.PublishNoSubscribers)
	worker := b.device(0, "worker", 0)
	worker.Subscribe("$share/w/jobs/+", 1)
	b.same("for a share", b.publish(job, "2").Result, admin.PublishDelivered)
	worker.Take("jobs/a", "2")
	away = b.device(0, "away", 60)
	away.Take("jobs/a", "1")
	away.Take("jobs/a", "2")
}

func propertiesAndBytes(b broker) {
	const topic, payload = "/a b/%2F/../ü", "\xff\x00"
	props := &admin.MQTTProperties{
		PayloadFormatIndicator: new(uint32(0)), MessageExpiryInterval: new(uint32(3600)), ContentType: "raw", ResponseTopic: "back",
		CorrelationDataB64: new("/w=="), UserProperties: [][2]string{{"b", "1"}, {"a", ""}, {"b", "2"}},
	}
	b.same("result", b.publish(admin.PublishRequest{Topic: topic, QoS: 1, Retain: true, Properties: props}, payload).Result, "stored")
	late := b.device(0, "late", 0)
	late.Subscribe(topic, 1)
	got := late.Take(topic, payload)
	if left := got.Properties.MessageExpiry.Value; !got.Retain || left < 3000 || left > 3600 {
		b.t.Errorf("the subscriber gets %+v", got)
	}
	b.same("the subscriber's properties", got.Properties, packet.Properties{
		PayloadFormat: packet.Some[byte](0), MessageExpiry: got.Properties.MessageExpiry, ContentType: packet.Some("raw"),
		ResponseTopic: "back", CorrelationData: []byte{0xff},
		User: []packet.UserProperty{{Name: "b", Value: "1"}, {Name: "a"}, {Name: "b", Value: "2"}},
	})

	value, err := b.Admin.RetainedValue(b.t.Context(), "", topic)
	b.check(err)
	if value.Expires == nil || value.Properties.MessageExpiryInterval == nil {
		b.t.Fatalf("the value does not expire: %+v", value)
	}
	props.MessageExpiryInterval = value.Properties.MessageExpiryInterval
	b.same("the value", value, admin.RetainedMessage{
		Topic: topic, From: "api", QoS: 1, Size: 2, Expires: value.Expires, PayloadB64: new("/wA="), Properties: props,
	})

	late.PublishWith(packet.Publish{Topic: "/text", Payload: []byte("21.5"), QoS: 1, Retain: true})
	page, err := b.Admin.RetainedValues(b.t.Context(), "/+", admin.GroupQuery{})
	b.check(err)
	b.same("the list", page.Messages, []admin.RetainedMessage{{Topic: "/text", From: "late", QoS: 1, Size: 4, Payload: new("21.5")}})

	b.publish(admin.PublishRequest{Topic: topic, Retain: true}, "")
	late.Take(topic, "")
	_, err = b.Admin.RetainedValue(b.t.Context(), "", topic)
	b.same("after an empty payload", statusOf(err), admin.StatusNotFound)
}

// senderIsConnected: a connection fences its client's former ones, but a back end is none of them.
func senderIsConnected(b broker) {
	for _, expiry := range []uint32{0, 60} {
		d := b.device(0, "twin", expiry)
		for range 2 {
			d.PublishWith(packet.Publish{Topic: "twin", Payload: []byte("device"), QoS: 1, Retain: true})
			b.publish(admin.PublishRequest{Topic: "twin", From: "twin", QoS: 1, Retain: true}, "back end")
		}
		d.Disconnect()
	}
}

func deleteByFilter(b broker) {
	const many = 1005 // more than a page of the store
	d := b.device(0, "many", 0)
	for i := range many {
		d.Send(&packet.Publish{Topic: fmt.Sprint("old/", i, "/state"), Payload: []byte("x"), Retain: true})
	}
	d.PublishWith(packet.Publish{Topic: "old/1/name", Payload: []byte("x"), QoS: 1, Retain: true})
	b.publish(admin.PublishRequest{Tenant: "acme", Topic: "old/1/state", Retain: true}, "x")
	for _, want := range []int{many, 0} {
		n, err := b.Admin.DeleteRetainedMatching(b.t.Context(), "", "old/+/state")
		b.check(err)
		b.same("deleted", n, want)
	}
	b.same("left", b.retainedTopics("", "old/#"), []string{"old/1/name"})
	b.same("of the other tenant", b.retainedTopics("acme", "old/#"), []string{"old/1/state"})
}

func deleteDespiteRules(b broker) {
	ctx := b.t.Context()
	for _, topic := range []string{"private", "announced", "muted", "single"} {
		b.publish(admin.PublishRequest{Tenant: "club", Topic: topic, From: "ann", Retain: true}, "x")
	}
	b.check(b.Admin.AddMember(ctx, "private", wire.ClientID{Tenant: "club", ID: "ann"}))
	var rules errgroup.Group
	for group, change := range map[string]admin.GroupChange{
		"private": {Access: admin.AccessMembers}, "single": {Access: admin.AccessMembers}, "announced": {Announcements: new(true)},
	} {
		change.Tenant = "club"
		rules.Go(func() error {
			_, err := b.Admin.SetGroup(ctx, group, change)
			return err
		})
	}
	b.check(errors.Join(rules.Wait(), b.Admin.SetMuted(ctx, "club", "muted", "ann", true)))
	_, err := b.Admin.Publish(ctx, admin.PublishRequest{Tenant: "club", Topic: "private", Payload: new("x")})
	b.same("a publish of an outsider", statusOf(err), admin.StatusForbidden)
	b.check(b.Admin.DeleteRetained(ctx, "club", "single"))
	n, err := b.Admin.DeleteRetainedMatching(ctx, "club", "#")
	b.check(err)
	b.same("deleted", n, 3)
	b.same("left", b.retainedTopics("club", ""), []string(nil))
}

// call returns the status of a request and its body.
func (b broker) call(method, path, body, key string) (int, string) {
	b.t.Helper()
	req, err := http.NewRequestWithContext(b.t.Context(), method, "http://"+b.Nodes[0].Addrs().Admin+path, strings.NewReader(body))
	b.check(err)
	req.Close = true
	req.Header.Set("Authorization", "Bearer "+key)
	resp, err := http.DefaultClient.Do(req)
	b.check(err)
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	b.check(err)
	return resp.StatusCode, string(bytes.ReplaceAll(answer, []byte(`\"`), []byte(`"`)))
}

func badRequests(b broker) {
	with := func(properties string) string { return `{"topic":"a","payload":"x","properties":{` + properties + `}}` }
	for body, want := range map[string]string{
		`{"payload":"x"}`:                            `400 "topic" is missing`,
		`{"topic":"a"}`:                              `400 "payload" is missing`,
		`{"topic":"a/#","payload":"x"}`:              `400 has a wildcard`,
		`{"topic":"a\u0001","payload":"x"}`:          `400 control character`,
		`{"topic":"$u/bob","payload":"x"}`:           `400 POST /v1/messages`,
		`{"topic":"$presence/bob","payload":"x"}`:    `400 nobody can publish`,
		`{"topic":"a","payload":"x","qos":3}`:        `400 want 0, 1 or 2`,
		`{"topic":"a","payload":"x","from":"a/b/c"}`: `400 field "from"`,
		`{"topic":"a","payload":"x","tenant":"a:b"}`: `400 is not valid`,
		`{"topic":"a","payload_b64":"x"}`:            `400 not valid base64`,
		`{"topic":"a","payload":{"on":true}}`:        `200 no_subscribers`,
		with(`"contentType":"x"`):                    `400 known are payload_format_indicator`,
		with(`"payload_format_indicator":2`):         `400 want 0 or 1`,
		with(`"response_topic":"+"`):                 `400 response_topic`,
		with(`"content_type":"\u0000"`):              `400 content_type`,
		with(`"user_properties":{"a":"b"}`):          `400 a list of pairs`,
		with(`"user_properties":[["a"]]`):            `400 a pair`,
		with(`"user_properties":[["a","\u0000"]]`):   `400 user_properties`,
		with(`"correlation_data_b64":"x"`):           `400 not valid base64`,
		with(`"content_type":"` + large(0) + `"`):    `413 properties and payload`,
		`{"topic":"a","payload":"` + large(0) + `"}`: `200 no_subscribers`,
		`{"topic":"a","payload":"` + large(1) + `"}`: `413 at most 4096`,
	} {
		b.answers("POST /v1/mqtt/publish", body, "", want)
	}
	for request, want := range map[string]string{
		"GET /v1/mqtt/retained/a%2F%23":               "400 has a wildcard",
		"GET /v1/mqtt/retained/a/b":                   "404 %2F",
		"GET /v1/mqtt/retained?payloads&filter=a%23":  "400 whole level",
		"DELETE /v1/mqtt/retained?filter=":            "400 write # as %23",
		"DELETE /v1/mqtt/retained?filter=a/+/b":       "400 + as %2B",
		"DELETE /v1/mqtt/retained?filter=hall+b/%2B":  `200 {"deleted":0}`,
		"DELETE /v1/mqtt/retained?filter=a%23":        "400 whole level",
		"DELETE /v1/mqtt/retained?filter=%23&topic=a": "400 both given",
		"DELETE /v1/mqtt/retained?filter=nowhere/%23": `200 {"deleted":0}`,
	} {
		b.answers(request, "", "", want)
	}
}

func large(beyond int) string { return strings.Repeat("x", maxPayload+beyond) }

// answers makes a request. want is the status, a space, and a part of the body.
func (b broker) answers(request, body, key, want string) {
	b.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	status, answer := b.call(method, path, body, key)
	if wantStatus, part, _ := strings.Cut(want, " "); fmt.Sprint(status) != wantStatus || !strings.Contains(answer, part) {
		b.t.Errorf("%s %.100s: %d %.300s, want %s", request, body, status, answer, want)
	}
}

func TestKeysAndTenants(t *testing.T) {
	b := broker{testcluster.Start(t, 1, testcluster.WithMQTT, func(cfg *node.Config) { cfg.Dev = false }), t}
	key := func(scope string) string {
		k, err := b.Admin.CreateAPIKey(t.Context(), admin.APIKeyRequest{Scopes: []string{scope}, Tenant: new("acme")})
		b.check(err)
		return k.Key
	}
	send, history := key("send"), key("history")
	b.publish(admin.PublishRequest{Topic: "state", Retain: true}, "of the default tenant")
	b.answers("GET /v1/mqtt/retained/state", "", history, "404 no retained message")

	token, err := b.Admin.ClientToken(t.Context(), wire.ClientID{Tenant: "acme", ID: "lamp"}, 0, auth.Lists{Join: &[]string{"*"}})
	b.check(err)
	hello := packet.Connect{Version: packet.V5, ClientID: "lamp", CleanStart: true, Password: []byte(token.Token)}
	lamp := mqtttest.Connect(t, b.Nodes[0].MQTTAddr(), hello)
	lamp.Subscribe("#", 1)
	const body = `{"topic":"state","payload":"of acme","retain":true}`
	b.answers("POST /v1/mqtt/publish", body, history, `403 scope "send"`)
	b.answers("POST /v1/mqtt/publish", `{"topic":"state","payload":"x","tenant":"other"}`, send, `403 for tenant "acme" alone`)
	b.answers("POST /v1/mqtt/publish", body, send, "200 delivered")
	lamp.Take("state", "of acme")

	for _, request := range []string{"GET /v1/mqtt/retained/state?", "GET /v1/mqtt/retained?payloads&", "DELETE /v1/mqtt/retained?filter=%23&"} {
		b.answers(request, "", send, `403 scope "history"`)
		b.answers(request+"tenant=other", "", history, `403 for tenant "acme" alone`)
	}
	b.answers("GET /v1/mqtt/retained/state", "", history, `200 "payload":"of acme"`)
	b.answers("DELETE /v1/mqtt/retained?filter=%23", "", history, `200 {"deleted":1}`)
	b.same("the default tenant", b.retainedTopics("", ""), []string{"state"})
}
