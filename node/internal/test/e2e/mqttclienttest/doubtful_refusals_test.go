package mqttclienttest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

func TestProxyAnswersForTheHook(t *testing.T) {
	type answer struct {
		status int
		body   string
	}
	var refusal atomic.Pointer[answer]
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if a := refusal.Load(); a != nil {
			w.WriteHeader(a.status)
			_, _ = io.WriteString(w, a.body)
		}
	}))
	t.Cleanup(proxy.Close)
	c := start(t, 1, func(cfg *node.Config) {
		cfg.Webhook.MessageURL, cfg.Webhook.JoinURL = proxy.URL, proxy.URL
		cfg.Webhook.Secret = "0123456789abcdef"
		cfg.Hooks.OnFailure, cfg.Hooks.Timeout = "allow", 10*time.Second
	})
	archive, modern := c.device(t, 0, persistent("archive")), c.device(t, 0, hello("modern"))
	archive.Subscribe("meters/#", 1)
	archive.Disconnect()
	modern.Publish("meters/a", "before", 1)

	for a, deliberate := range map[answer]bool{
		{404, "404 page not found"}:        false,
		{404, `{"error":"Not Found"}`}:     false,
		{405, "<html>"}:                    false,
		{421, ""}:                          false,
		{401, `{"error":"not assigned"}`}:  false,
		{401, ""}:                          false,
		{407, `{"error":"no proxy key"}`}:  false,
		{404, `{"error":"no such meter"}`}: true,
		{403, ""}:                          true,
		{422, "not a number"}:              true,
	} {
		refusal.Store(&a)
		for _, topic := range []string{"meters/a", "$u/archive"} {
			meter := c.device(t, 0, packet.Connect{Version: packet.V311, ClientID: "meter", CleanStart: true})
			meter.Send(&packet.Publish{Topic: topic, QoS: 1, PacketID: 1})
			expect(t, fmt.Sprint("acknowledged after ", a, topic), meter.NextOrEnd() != nil, deliberate)
		}
		if !deliberate { // a failure for every client
			meter := c.device(t, 0, hello("meter"))
			meter.Send(&packet.Publish{Topic: "meters/a", QoS: 1, PacketID: 1})
			expect(t, "the answer to MQTT 5", meter.Next().Type(), packet.DISCONNECT)
		} else {
			expect(t, fmt.Sprint("MQTT 5 after ", a), publishReason(modern, "meters/a"), packet.NotAuthorized)
			expect(t, fmt.Sprint("a direct message after ", a), publishReason(modern, "$u/archive"), packet.NotAuthorized)
			expect(t, "a new subscription", subscribeReason(modern, "news"), packet.NotAuthorized)
		}
		if !deliberate {
			back := mqtttest.Dial(t, c.nodes[0].MQTTAddr(), packet.V5)
			expect(t, "a resumed session", back.Login(persistent("archive")).Reason, packet.ServerBusy)
		}
	}
	refusal.Store(nil)
	modern.Publish("meters/a", "after", 1)
	archive = c.device(t, 0, persistent("archive"))
	archive.Take("meters/a", "before")
	archive.Take("meters/a", "after")
}

func TestGrantedTopicsWhereGroupsArePrivate(t *testing.T) {
	s := &secured{cluster: start(t, 1, func(cfg *node.Config) { cfg.Dev = false })}
	expect(t, "the default", s.admin.SetGroupDefault(patient(t), "", admin.AccessMembers), nil)
	granted := func(h packet.Connect) *mqtttest.Client {
		return s.device(t, 0, withPassword(h, "", s.token(t, h.ClientID, time.Hour, "topic:$aws/#", "topic:plant/#")))
	}
	other := s.device(t, 0, withPassword(hello("other"), "", s.token(t, "other", time.Hour)))
	office := granted(persistent("office"))
	for _, topic := range []string{"$aws/pump", "plant/a*b", "plant/" + strings.Repeat("x", 256)} {
		office.Subscribe(topic, 1)
		expect(t, "without a grant", publishReason(other, topic), packet.NotAuthorized)
		h := hello("pump")
		h.Will = &packet.Will{Topic: topic, QoS: 1, Payload: []byte("gone")}
		pump := granted(h)
		expect(t, "a private group", publishReason(pump, "plant/a"), packet.NotAuthorized)
		for qos := range byte(3) {
			pump.Publish(topic, "on", qos)
			office.Take(topic, "on")
		}
		pump.Drop()
		office.Take(topic, "gone")
	}
}
