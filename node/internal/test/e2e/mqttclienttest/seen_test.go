package mqttclienttest

import (
	"fmt"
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
	"imroute/testdata/kit/wait"
)

// TestRefusalsAreFiledRight has the refusals whose client, topic or size is not at hand where they occur.
func TestRefusalsAreFiledRight(t *testing.T) {
	o := observe(t, func(*node.Config) {})
	t.Run("logins of a tenant", o.loginsOfATenant)
	t.Run("topics and who is told", o.refusedPublishes)
	t.Run("size of the quota", o.sizeOfTheQuota)
	t.Run("dropped wills", o.droppedWills)
}

func (o *observed) loginsOfATenant(t *testing.T) {
	token := must(o.admin.ClientToken(patient(t), wire.ClientID{Tenant: "acme", ID: "ann"}, time.Second, auth.Lists{}))(t).Token
	filed := func(id, reason string) bool {
		return o.remembers(t, wire.ClientID{Tenant: "acme", ID: id}, "login", reason)
	}
	wait.Until(t, "the expired token of an MQTT client is filed", func() bool {
		c := mqtttest.Dial(t, o.nodes[0].MQTTAddr(), packet.V5)
		defer c.Drop()
		return c.Login(withPassword(hello("plug"), "", token)).Reason.Failed() && filed("ann/plug", "token_expired")
	})
	expect(t, "in the default tenant", o.remembers(t, wire.ClientID{ID: "plug"}, "login", "token_expired"), false)

	h := withPassword(hello("lamp"), "", token)
	h.AuthMethod = packet.Some("SCRAM")
	mqtttest.Dial(t, o.nodes[0].MQTTAddr(), packet.V5).Login(h)
	wait.Until(t, "a refusal before the token is filed", func() bool { return filed("ann/lamp", "protocol_error") })

	cfg := client.Config{Addrs: []string{o.nodes[0].Addrs().ClientTCP}, Client: "ann/app", Token: token}
	_, err := client.Dial(patient(t), cfg)
	expect(t, "the SDK is refused", err != nil, true)
	wait.Until(t, "the SDK's login is filed", func() bool { return filed("ann/app", "token_expired") })
}

// refusedPublishes tries each place that refuses: the token, the rules of a group, and a direct message.
func (o *observed) refusedPublishes(t *testing.T) {
	for i, c := range []struct {
		version packet.Version
		qos     byte
		last    string
	}{{packet.V5, 0, "refused"}, {packet.V311, 1, "refused"}, {packet.V5, 1, "told"}} {
		id := fmt.Sprint("talker", i)
		expect(t, "mute", o.admin.SetMuted(patient(t), "", "hall", id, true), nil)
		h := packet.Connect{Version: c.version, ClientID: id, CleanStart: true}
		steps, device := o.stepsOf(t, id), o.device(t, 0, withPassword(h, "", o.token(t, id, time.Hour, "topic:hall")))
		topics := []string{"theirs", "hall", "$u/stranger"}
		for _, topic := range topics {
			device.TryPublish(packet.Publish{Topic: topic, QoS: c.qos})
		}
		for _, topic := range topics {
			step := fmt.Sprintf("message to %q", topic)
			wait.Until(t, "the trace of "+id+" has "+step, func() bool { return steps.has(step) })
		}
		wait.Until(t, "the messages of "+id+" end with "+c.last, func() bool {
			return steps.count(c.last+" forbidden")-steps.count(c.last+" forbidden message to") == len(topics)
		})
		expect(t, id+" is told", steps.has("told"), c.last == "told")
	}
}

func (l *logText) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), text)
}

func (o *observed) sizeOfTheQuota(t *testing.T) {
	expect(t, "quota", o.admin.SetStoreQuota(patient(t), admin.EveryTenant, 12_345), nil)
	const want = "the tenant has reached its quota of 12345 bytes"
	large, device := make([]byte, 20_000), o.device(t, 0, hello("hoarder"))
	device.Send(&packet.Publish{Topic: "hoard", QoS: 1, PacketID: 1, Retain: true, Payload: large})
	expect(t, "MQTT", device.ExpectAck(packet.PUBACK, 1).ReasonString, want)
	result, _ := o.sdk(t, 0, "collector").Send(patient(t), "bob", large, client.Keep(), client.WithTimeout(time.Minute))
	expect(t, "SDK", result.Text, want)
}

func (o *observed) droppedWills(t *testing.T) {
	withWill := func(id string, delay uint32, size int) *mqtttest.Client {
		h := persistent(id)
		h.Will = &packet.Will{Topic: id + "-state", Retain: true, Delay: delay, Payload: make([]byte, size)}
		return o.device(t, 0, h)
	}
	mute := func(id string) { expect(t, "mute", o.admin.SetMuted(patient(t), "", id+"-state", id, true), nil) }
	fill := func(id string) {
		expect(t, "no quota", o.admin.SetStoreQuota(patient(t), "", 0), nil)
		o.device(t, 0, persistent(id)).Disconnect()
		expect(t, "quota", o.admin.SetStoreQuota(patient(t), "", 1), nil)
	}
	counts := map[string]int{}
	for _, c := range []struct {
		id, reason string
		provoke    func(id string)
	}{
		{"muted", "forbidden", func(id string) {
			device := withWill(id, 0, 1)
			mute(id)
			device.Drop()
		}},
		{"delayed", "forbidden", func(id string) {
			device := withWill(id, 600, 1)
			device.Send(&packet.Disconnect{Reason: packet.DisconnectWithWill})
			device.Rest()
			mute(id)
			o.device(t, 0, hello(id)) // ends the session, so the will is due
		}},
		{"unpaid", "full", func(id string) {
			fill(id)
			withWill(id, 0, 1).Drop()
		}},
		{"large", "full", func(id string) {
			fill(id)
			withWill(id, 0, 2000)
		}},
	} {
		steps, topic := o.stepsOf(t, c.id), c.id+"-state"
		c.provoke(c.id)
		step := fmt.Sprintf("refused %s will to %q", c.reason, topic)
		wait.Until(t, "the trace has "+step, func() bool { return steps.has(step) })
		wait.Until(t, "the log of "+c.id, func() bool { return o.log.hasLine("will refused", "to="+topic) })
		counts[c.reason]++
		metric := fmt.Sprintf("imroute_refused_wills_total{reason=%q} %d\n", c.reason, counts[c.reason])
		expect(t, metric, strings.Contains(o.metricsOf(t, 0), metric), true)
		expect(t, "the route of "+c.id, o.remembers(t, wire.ClientID{ID: c.id}, "will", c.reason), true)
	}
}
