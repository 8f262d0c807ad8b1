package upgradetest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/tier"
)

// eachMQTTSample runs a test that opens the files in a folder of samples, and then checks the story
// of testdata/formats/freeze-mqtt.sh.
func eachMQTTSample(t *testing.T, open func(t *testing.T, samples string) *running) {
	for _, format := range []int{3, 4, 5, 6, 7, 8, 9, 10} {
		t.Run(fmt.Sprint("format", format), func(t *testing.T) {
			t.Parallel()
			r := open(t, fmt.Sprintf("%s%d/mqtt/", formats, format))
			r.hasMinimumLevel(r.as(""))
			r.hasMQTTStory()
			if format >= 4 {
				r.hasRevisions()
			}
			if format >= 5 {
				r.hasAuthorsAndOrder()
			}
			if format >= 6 {
				r.hasPrunedMembership()
			}
		})
	}
}

func mqttConfig(data string) node.Config {
	cfg := config(data)
	cfg.Dev, cfg.MQTT = true, node.Bind{Bind: "127.0.0.1:0"}
	cfg.Timings = node.Timings{} // those of the sample
	return cfg
}

func TestFrozenMQTTFolder(t *testing.T) {
	t.Parallel()
	eachMQTTSample(t, func(t *testing.T, samples string) *running {
		r := start(t, mqttConfig(unzip(t, samples+"embedded.zip").data()))
		r.sendsFrozenWill()
		return r
	})
}

func TestFrozenMQTTDump(t *testing.T) {
	tier.Long(t, "starts PostgreSQL")
	t.Parallel()
	eachMQTTSample(t, func(t *testing.T, samples string) *running {
		cfg := mqttConfig(unzip(t, samples+"postgres.zip").data())
		cfg.Store = databaseWith(t, samples+"postgres.sql")
		r := start(t, cfg)
		r.sendsFrozenWill()
		return r
	})
}

func TestFrozenMQTTBackup(t *testing.T) {
	t.Parallel()
	eachMQTTSample(t, func(t *testing.T, samples string) *running {
		return startRestored(t, mqttConfig(t.TempDir()), samples+"backup")
	})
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

// hasRevisions checks the edit, the reaction, the streamed message and the room's data.
func (r *running) hasRevisions() {
	t, api := r.t, r.as("")
	t.Helper()
	page, err := api.Messages(t.Context(), admin.ConversationRef{User: "carol", Kind: wire.ToUser, With: "alice"}, admin.MessageQuery{})
	check(t, err)
	var got []string
	for _, m := range page.Messages {
		got = append(got, fmt.Sprintf("%s: edited %t, open %t, %d reactions", *m.Payload, !m.Edited.IsZero(), m.Open, len(m.Reactions)))
	}
	sameSet(t, "carol's conversation", got, []string{
		"hello: edited true, open false, 1 reactions",
		"It is 42.: edited false, open false, 0 reactions",
	})
	board, err := api.Group(t.Context(), "", "board")
	check(t, err)
	same(t, "history", board.History, "all")
	same(t, "data", string(board.Data), `{"title":"Board"}`)
}

// hasAuthorsAndOrder checks what level 12 added: a message's data, a stopped stream with its key, the
// number of an ordered edit, and a cursor.
func (r *running) hasAuthorsAndOrder() {
	t, api := r.t, r.as("")
	t.Helper()
	conversation := admin.ConversationRef{User: "bot", Kind: wire.ToUser, With: "dave"}
	check(t, api.Edit(admin.WithOrder(t.Context(), "job", 1), conversation, 1, []byte("a late attempt")))
	again, err := api.Send(t.Context(), admin.SendRequest{
		From: "bot", To: "dave", Payload: new("Once more"), Key: "answer", Open: true, Author: "second",
	})
	check(t, err)
	same(t, "the claim of a second author", again.Stream, wire.ClaimEnded)

	page, err := api.Messages(t.Context(), conversation, admin.MessageQuery{})
	check(t, err)
	var got []string
	for _, m := range page.Messages {
		got = append(got, fmt.Sprintf("%s: stopped %t, data %s", *m.Payload, m.Stopped, m.Data))
	}
	sameSet(t, "the bot's conversation", got, []string{
		`done: stopped false, data {"job":17}`,
		`So far: stopped true, data {"sources":["faq"]}`,
	})

	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+r.Addrs().Admin+"/v1/cursors/search", nil)
	check(t, err)
	response, err := http.DefaultClient.Do(request)
	check(t, err)
	defer response.Body.Close()
	var cursor struct{ Position string }
	check(t, json.NewDecoder(response.Body).Decode(&cursor))
	same(t, "the cursor's position", cursor.Position, "1798284200365015")
}

// hasPrunedMembership checks what retention has left of a group that a user joined and left twice.
func (r *running) hasPrunedMembership() {
	t := r.t
	t.Helper()
	page, err := r.as("").Changes(t.Context(), admin.ChangeQuery{})
	check(t, err)
	count := map[string]int{}
	for _, c := range page.Changes {
		if c.To == "shift" {
			count[c.Type]++
		}
	}
	same(t, "messages", count[admin.ChangeMessage], 1)
	same(t, "leaves", count[admin.ChangeLeave], 1)
}
