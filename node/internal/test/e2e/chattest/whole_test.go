package chattest

import (
	"fmt"
	"strings"
	"testing"

	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
)

func TestStreamArrivesWhole(t *testing.T) {
	inEachStore(t, 2, testcluster.WithMQTT, stories{
		"without revisions": wholeWithoutRevisions,
		"only for members":  wholeOnlyForMembers,
		"over MQTT":         wholeOverMQTT,
	})
}

// receiver is a client that only receives messages.
func (w *world) receiver(name string, sync *client.Sync, groups ...string) *client.Client {
	w.t.Helper()
	w.next++
	addr := w.Nodes[w.next%len(w.Nodes)].Addrs().ClientTCP
	c, err := client.Dial(w.ctx(), client.Config{Addrs: []string{addr}, Tenant: w.tenant, Client: name, Sync: sync, Groups: groups})
	w.check(err)
	w.t.Cleanup(func() { _ = c.Close(w.t.Context()) })
	if sync != nil {
		_, err = c.Conversations(w.ctx(), client.ListPage{}) // it follows the sync
		w.check(err)
	}
	return c
}

// receives expects the next messages, and returns the position after them.
func (w *world) receives(c *client.Client, texts ...string) (at uint64) {
	w.t.Helper()
	for _, text := range texts {
		m, err := c.Receive(w.ctx())
		w.check(err)
		w.same("the next message", show([]client.Message{m}), text)
		at = m.At
	}
	return at
}

// begin opens a message of bot with the text "an", and returns the function that ends it as "answer".
func (w *world) begin(with string) (end func()) {
	w.t.Helper()
	to := w.ref("bot", with)
	r, err := w.Admin.Send(w.ctx(), admin.SendRequest{
		Tenant: w.tenant, From: "bot", Kind: to.Kind.String(), To: to.With, Payload: new("an"), Open: true,
	})
	w.check(err)
	return func() {
		w.check(w.append("bot", with, r.Seq, 2, "sw", false))
		w.check(w.append("bot", with, r.Seq, 4, "er", true))
	}
}

// beginAt is begin for a device, whose later messages have higher ids than the one that they overtake.
func (w *world) beginAt(bot *device, with string) (end func()) {
	w.t.Helper()
	s, err := bot.Stream(w.ctx(), address(with))
	w.check(err)
	w.write(s, "an")
	return func() {
		w.write(s, "swer")
		w.check(s.Close())
	}
}

func wholeWithoutRevisions(w *world) {
	w.addMembers("room", "bot", "cat")
	bot := w.device("bot")
	for user, with := range map[string]string{"bob": "bob", "cat": "#room"} {
		var groups []string
		if group, is := strings.CutPrefix(with, "#"); is {
			groups = append(groups, group)
		}
		live := []*client.Client{
			w.receiver(user+"/no-sync", nil, groups...),
			w.receiver(user+"/sync", &client.Sync{}),
			w.receiver(user+"/rooms", &client.Sync{OnRoom: func(client.Room) {}}),
		}
		end := w.beginAt(bot, with)
		bot.say(with, "meanwhile")
		live = append(live, w.receiver(user+"/late", &client.Sync{}))
		var during, after uint64
		for _, c := range live {
			during = w.receives(c, "meanwhile")
		}
		end()
		bot.say(with, "last")
		for _, c := range live {
			after = w.receives(c, "answer")
			w.receives(c, "last")
		}
		w.receives(w.receiver(user+"/new", &client.Sync{}), "meanwhile", "answer", "last")
		w.receives(w.receiver(user+"/away", &client.Sync{Since: during}), "answer", "last")
		w.receives(w.receiver(user+"/back", &client.Sync{Since: after}), "last")
	}
}

func wholeOnlyForMembers(w *world) {
	w.addMembers("room", "bot", "former")
	bot, late := w.device("bot"), w.receiver("late", &client.Sync{})
	bot.say("#room", "first")
	since := w.receives(w.receiver("former/a", &client.Sync{}), "first")
	end := w.begin("#room")
	w.addMembers("room", "late")
	end()
	end = w.begin("#room")
	w.check(w.Admin.RemoveMember(w.ctx(), "room", w.id("former")))
	end()
	bot.say("late", "last")
	bot.say("former", "last")
	w.receives(late, "answer", "last")
	w.receives(w.receiver("former/b", &client.Sync{Since: since}), "answer", "last")
}

func wholeOverMQTT(w *world) {
	w.tenant = ""
	bot := w.device("bot")
	subscribe := func(id, filter string, clean bool) *mqtttest.Client {
		w.next++
		c := mqtttest.Connect(w.t, w.Nodes[w.next%len(w.Nodes)].Addrs().MQTT, packet.Connect{Version: packet.V311, ClientID: id, CleanStart: clean})
		c.Subscribe(filter, 1)
		return c
	}
	check := func(with, topic string, c *mqtttest.Client, end func()) {
		bot.say(with, "meanwhile")
		c.Take(topic, "meanwhile")
		end()
		c.Take(topic, "answer")
		bot.say(with, "last")
		c.Take(topic, "last")
	}
	for _, clean := range []bool{true, false} {
		for i, filter := range []string{"%s/a", "%s/+", "$share/s/%s/a"} {
			id := fmt.Sprint(clean, "-", i)
			c := subscribe(id, fmt.Sprintf(filter, id), clean)
			check("#"+id+"/a", id+"/a", c, w.begin("#"+id+"/a"))
			check("#"+id+"/a", id+"/a", c, w.beginAt(bot, "#"+id+"/a"))
		}
		id := fmt.Sprint(clean)
		c := subscribe(id, "$u/"+id, clean)
		check(id, "$u/"+id, c, w.beginAt(bot, id))
	}

	w.begin("new")()
	end := w.begin("new")
	c := subscribe("new", "$u/new", false) // of its two unread messages, one has ended
	c.Take("$u/new", "answer")
	check("new", "$u/new", c, end)
}
