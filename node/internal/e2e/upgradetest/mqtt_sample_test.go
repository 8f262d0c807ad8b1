package upgradetest

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"github.com/jackc/pgx/v5"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/history/postgres/pgtest"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
)

// mqttSamples were written by release 0.3.0. testdata/formats/freeze-mqtt.sh has their story.
const mqttSamples = "../../../../testdata/formats/3/mqtt/"

func mqttConfig(data string) node.Config {
	cfg := config(data)
	cfg.Dev, cfg.MQTT = true, node.Bind{Bind: "127.0.0.1:0"}
	cfg.Timings = node.Timings{} // those of the sample
	return cfg
}

func TestFrozenMQTTFolder(t *testing.T) {
	t.Parallel()
	r := start(t, mqttConfig(unzip(t, mqttSamples+"embedded.zip").data()))
	r.hasMQTTStory()
	r.sendsFrozenWill()
}

func TestFrozenMQTTDump(t *testing.T) {
	if testing.Short() {
		t.Skip("long: starts PostgreSQL")
	}
	t.Parallel()
	cfg := mqttConfig(unzip(t, mqttSamples+"postgres.zip").data())
	cfg.Store = pgtest.Start(t).URL()
	dump, err := os.ReadFile(mqttSamples + "postgres.sql")
	check(t, err)
	conn, err := pgx.Connect(t.Context(), cfg.Store)
	check(t, err)
	_, err = conn.Exec(t.Context(), string(dump))
	check(t, errors.Join(err, conn.Close(t.Context())))

	r := start(t, cfg)
	r.hasMQTTStory()
	r.sendsFrozenWill()
}

func TestFrozenMQTTBackup(t *testing.T) {
	t.Parallel()
	backup, err := os.ReadFile(mqttSamples + "backup")
	check(t, err)
	cfg := mqttConfig(t.TempDir())
	cfg.Bootstrap = true
	r := start(t, cfg)
	check(t, r.as("").Restore(t.Context(), bytes.NewReader(backup), int64(len(backup)), false))
	r.hasMQTTStory()
}

// resume connects to a session that must exist.
func (r *running) resume(id string, v packet.Version) *mqtttest.Client {
	r.t.Helper()
	hello := packet.Connect{Version: v, ClientID: id}
	if v == packet.V5 {
		hello.SessionExpiry = packet.NeverExpires
	}
	c := mqtttest.Dial(r.t, r.MQTTAddr(), v)
	if ack := c.Login(hello); ack.Reason != packet.Success || !ack.SessionPresent {
		r.t.Fatalf("the session of %s: %+v", id, ack)
	}
	return c
}

func (r *running) cleanClient(id string) *mqtttest.Client {
	return mqtttest.Connect(r.t, r.MQTTAddr(), packet.Connect{Version: packet.V5, ClientID: id, CleanStart: true})
}

// hasMQTTStory checks the queues, subscriptions and retained messages, and what else the story stored.
func (r *running) hasMQTTStory() {
	t := r.t
	t.Helper()
	meter, panel, worker := r.resume("meter", packet.V311), r.resume("panel", packet.V5), r.resume("worker", packet.V5)
	meter.Take("plant/1/valve", "open")
	meter.Take("plant/2/raw", "\x00\xff\xfe")
	alarm := panel.Take("alarm/fire", "hall b")
	same(t, "QoS", alarm.QoS, 2)
	same(t, "subscription ids", alarm.SubscriptionIDs, []uint32{7})
	same(t, "properties", alarm.Properties, packet.Properties{
		ContentType: packet.Some("text/plain"), User: []packet.UserProperty{{Name: "floor", Value: "2"}},
	})
	worker.Take("jobs/print", "job 1")

	c := r.cleanClient("newcomer")
	for topic, subscriber := range map[string]*mqtttest.Client{"plant/3": meter, "alarm/flood": panel, "jobs/scan": worker} {
		c.Publish(topic, "still subscribed", 1)
		subscriber.Take(topic, "still subscribed")
	}
	c.Subscribe("home/#", 1)
	retained := c.Take("home/küche", "21.5")
	same(t, "retain flag", retained.Retain, true)
	same(t, "user properties", retained.Properties.User, []packet.UserProperty{{Name: "unit", Value: "°C"}})
	c.Publish("home/hall", "no other one was retained", 1)
	c.Take("home/hall", "no other one was retained")

	api := r.as("")
	page, err := api.Messages(t.Context(), admin.ConversationRef{User: "bob", Kind: wire.ToUser, With: "alice"}, admin.MessageQuery{})
	check(t, err)
	if len(page.Messages) != 1 || *page.Messages[0].Payload != "hello bob" {
		t.Errorf("bob's conversation: %+v", page.Messages)
	}
	board, err := api.Group(t.Context(), "", "board")
	check(t, err)
	same(t, "access", board.Access, "members")
	same(t, "muted", board.Muted, []string{"alice"})
	blocks, err := api.Blocked(t.Context(), wire.ClientID{ID: "bob"})
	check(t, err)
	same(t, "blocked", blocks.Blocked, []string{"mallory"})
}

// sendsFrozenWill waits for the will of the client that was connected when the sample's node died.
func (r *running) sendsFrozenWill() {
	r.t.Helper()
	c := r.cleanClient("watcher")
	c.Subscribe("status/#", 1)
	c.Take("status/pump", "offline")
}
