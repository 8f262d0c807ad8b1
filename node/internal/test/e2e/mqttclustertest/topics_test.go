package mqttclustertest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/wait"
)

// Followers apply an entry up to 100 ms after the leader, so without the wait most of these would
// be lost.
func (c *cluster) subackCoversAllNodes(t *testing.T) {
	var devices []*mqtttest.Client
	for i := range c.nodes {
		devices = append(devices, c.device(t, i, fmt.Sprint("fresh", i)))
	}
	for i := range 18 {
		topic := fmt.Sprint("fresh/", i)
		from, to := devices[i%3], devices[(i+1+i/9)%3]
		to.Subscribe([]string{topic, topic + "/#", "$share/g/" + topic}[i/3%3], 0)
		from.Publish(topic, "at once", 0)
		to.Take(topic, "at once")
	}
}

func (c *cluster) orderAcrossTopics(t *testing.T) {
	const count = 300
	readers := []*mqtttest.Client{c.device(t, 0, "order-near", "order/#", "order/+"), c.device(t, 1, "order-far", "order/#", "order/1")}
	writer := c.device(t, 0, "order-writer")
	for i := range count {
		writer.Publish(fmt.Sprint("order/", i%7), fmt.Sprint(i), byte(i%50/49))
	}
	for _, r := range readers {
		for i := range count {
			r.Take(fmt.Sprint("order/", i%7), fmt.Sprint(i))
		}
	}
}

func (c *cluster) topicsThatAreNoGroups(t *testing.T) {
	long := "odd/" + strings.Repeat("level/", 10_000)
	reader := c.device(t, 1, "odd-reader", "odd/*", long, "$odd/+", "$share/"+strings.Repeat("g", 300)+"/"+long+"x")
	writer, sdk := c.device(t, 2, "odd-writer"), c.sdk(t, 0, "odd-sdk")
	if r, _ := sdk.SendTo(t.Context(), client.ToGroup("$odd/a"), nil, client.WithAck(wire.AckOwner)); r.Code != wire.Offline {
		t.Errorf("a group has met a topic with $: %+v", r)
	}
	for _, topic := range []string{"odd/*", long, long + "x", "$odd/a"} {
		writer.Publish(topic, "odd", 1)
		reader.Take(topic, "odd")
	}
	if r := writer.TryPublish(packet.Publish{Topic: long + "y", QoS: 1}); r != packet.NoMatchingSubscribers {
		t.Error(r)
	}
}

// drained returns the payloads that a client gets before the one on the topic "end/" + id.
func drained(d, from *mqtttest.Client, id string) (got []string) {
	from.Publish("end/"+id, "", 1)
	for {
		p := d.Receive()
		d.Acknowledge(p)
		if p.Topic == "end/"+id {
			return got
		}
		got = append(got, string(p.Payload))
	}
}

func (c *cluster) shares(t *testing.T) {
	var workers []*mqtttest.Client
	for i := range c.nodes {
		id := fmt.Sprint("worker", i)
		workers = append(workers, c.device(t, i, id, "$share/w/jobs/+", "end/"+id))
	}
	boss := c.device(t, 0, "boss")
	for i := range 30 {
		boss.Publish("jobs/a", fmt.Sprint(i), 1)
	}
	for i, w := range workers {
		if got := drained(w, boss, fmt.Sprint("worker", i)); len(got) != 10 {
			t.Errorf("worker %d got %q", i, got)
		}
	}
	t.Log("nodes whose members have just left pass their turn on")
	workers[0].Disconnect()
	workers[1].Unsubscribe("$share/w/jobs/+")
	for i := range 6 {
		boss.Publish("jobs/b", fmt.Sprint(i), byte(i%2))
		workers[2].Take("jobs/b", fmt.Sprint(i))
	}
}

func (c *cluster) mixedShares(t *testing.T) {
	const count = 40
	away := c.persistent(t, 1, "mixed-away")
	away.Subscribe("$share/m/mixed", 1)
	away.Subscribe("end/mixed-away", 1)
	away.Disconnect()
	wait.Until(t, "the end of the member's row", func() bool {
		page, err := c.api.Filters(t.Context(), admin.GroupQuery{})
		check(t, err)
		return !slices.ContainsFunc(page.Filters, func(f admin.FilterRow) bool { return f.Filter == "$share/m/mixed" })
	})
	clean, boss := c.device(t, 2, "mixed-clean", "$share/m/mixed", "end/mixed-clean"), c.device(t, 0, "mixed-boss")
	for i := range count {
		boss.Publish("mixed", fmt.Sprint(i), 1)
	}
	if got := drained(clean, boss, "mixed-clean"); len(got) != count {
		t.Errorf("the only connected member got %q", got)
	}
	clean.Disconnect()
	boss.Publish("mixed", "for the one who is away", 1) // the table may still have the other's row
	away = c.persistent(t, 0, "mixed-away")
	away.Take("mixed", "for the one who is away")

	clean = c.device(t, 2, "mixed-clean", "$share/m/mixed", "end/mixed-clean")
	for i := range count {
		boss.Publish("mixed", fmt.Sprint(i), 1)
	}
	a, b := drained(away, boss, "mixed-away"), drained(clean, boss, "mixed-clean")
	if len(a) == 0 || len(b) == 0 || len(a)+len(b) != count {
		t.Errorf("%q and %q", a, b)
	}
}

func receive(t *testing.T, s *client.Client) client.Message {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	m, err := s.Receive(ctx)
	check(t, err)
	return m
}

func (c *cluster) meetingTheSDK(t *testing.T) {
	devices := []*mqtttest.Client{
		c.device(t, 0, "meet-exact", "meet/a"), c.device(t, 1, "meet-filter", "meet/+"), c.device(t, 2, "meet-share", "$share/s/meet/#"),
	}
	sdk := c.sdk(t, 1, "meet-sdk")
	r, err := sdk.SendTo(t.Context(), client.ToGroup("meet/a"), []byte("from the SDK"), client.WithAck(wire.AckOwner), client.WithTimeout(wire.MaxTimeout))
	if err != nil || r.Count != len(devices) {
		t.Errorf("%+v, %v", r, err)
	}
	for _, d := range devices {
		d.Take("meet/a", "from the SDK")
	}
	check(t, sdk.Join(t.Context(), "meet/a"))
	devices[0].Publish("meet/a", "from a device", 1)
	if m := receive(t, sdk); m.From != "meet-exact" || m.Group != "meet/a" || string(m.Payload) != "from a device" {
		t.Errorf("%+v", m)
	}
	if members, err := c.api.GroupMembers(t.Context(), "meet/a", admin.GroupQuery{}); err != nil || members.Count != 2 {
		t.Errorf("%+v, %v", members, err)
	}
}

func (c *cluster) storedGroupMessages(t *testing.T) {
	keep := func(group, text string) {
		_, err := c.api.Send(t.Context(), admin.SendRequest{Kind: "group", To: group, Payload: &text, Keep: true, TimeoutMS: 30_000})
		check(t, err)
	}
	keep("founding", "founds the store") // a node may hear of it only after the devices have subscribed
	devices := []*mqtttest.Client{c.device(t, 1, "kept-filter", "kept/+"), c.device(t, 2, "kept-both", "kept/a", "kept/#")}
	keep("kept/a", "one")
	keep("kept/a", "two")
	for _, d := range devices {
		d.Take("kept/a", "one")
		d.Take("kept/a", "two")
	}
}

func (c *cluster) privateGroups(t *testing.T) {
	const group = "club/a"
	_, err := c.api.SetGroup(t.Context(), group, admin.GroupChange{Access: "members"})
	check(t, err)
	check(t, c.api.AddMember(t.Context(), group, wire.ClientID{ID: "host"}))
	host := c.device(t, 0, "host")
	guests := map[string]*mqtttest.Client{
		"guest/filter": c.device(t, 1, "guest/filter", "club/#", "end/guest/filter"),
		"guest/share":  c.device(t, 2, "guest/share", "$share/c/"+group, "end/guest/share"),
	}
	say := func(text string, want ...string) {
		t.Helper()
		host.Publish(group, text, 1)
		for id, g := range guests {
			if got := drained(g, host, id); fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("%s got %q, want %q", id, got, want)
			}
		}
	}
	outsider := guests["guest/filter"]
	ack := outsider.TrySubscribe(packet.Subscribe{Subscriptions: []packet.Subscription{{Filter: group}}})
	if r := outsider.TryPublish(packet.Publish{Topic: group, QoS: 1}); r != packet.NotAuthorized || ack.Reasons[0] != r {
		t.Errorf("an outsider's publish got %v, and its subscription %v", r, ack.Reasons)
	}
	say("before")
	check(t, c.api.AddMember(t.Context(), group, wire.ClientID{ID: "guest"}))
	say("welcome", "welcome")
	check(t, c.api.RemoveMember(t.Context(), group, wire.ClientID{ID: "guest"}))
	say("after")
}
