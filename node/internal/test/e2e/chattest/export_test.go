package chattest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

func TestExport(t *testing.T) {
	withAll := func(cfg *node.Config) {
		testcluster.WithMQTT(cfg)
		cfg.LastSeen = true
	}
	inEachStore(t, 1, withAll, stories{
		"a user without data": exportOfNobody,
		"conversations":       exportOfConversations,
		"many pages":          exportOfManyPages,
		"last seen":           exportOfLastSeen,
		"mqtt":                exportOfMQTT,
	})
}

// export returns a summary of each line.
func (w *world) export(user string) (lines []string) {
	w.t.Helper()
	var out bytes.Buffer
	w.check(w.Admin.ExportUser(w.ctx(), w.id(user), &out))
	for raw := range bytes.Lines(out.Bytes()) {
		var l admin.ExportLine
		w.check(json.Unmarshal(raw, &l))
		words := fmt.Sprintln(l.Type, l.User, l.With, l.Client, l.Filter, exportedDetails(&l))
		lines = append(lines, strings.Join(strings.Fields(words), " "))
	}
	return lines
}

func exportedDetails(l *admin.ExportLine) string {
	switch {
	case l.Type == admin.ExportTypeMembership:
		return fmt.Sprint(l.After, l.Until, l.Left)
	case l.Type == admin.ExportTypeGroupRule:
		return fmt.Sprint(l.Muted, l.Writer)
	case l.Conversation != nil:
		return fmt.Sprintln(l.Conversation.Read, l.Conversation.Left, l.Conversation.OwnData)
	case l.Message != nil && l.Message.Recalled:
		return "(recalled)"
	case l.Message != nil:
		return fmt.Sprintln(*l.Message.Payload, l.Message.Reactions)
	case l.Ban != nil:
		return l.Ban.Reason
	case l.MQTT != nil:
		return *l.MQTT.Payload
	}
	return ""
}

func exportOfNobody(w *world) {
	w.same("the export", w.export("nobody"), "[user nobody end]")
	w.same("of a device", statusOf(w.Admin.ExportUser(w.ctx(), w.id("eve/phone"), nil)), string(admin.StatusBadRequest))
}

func exportOfLastSeen(w *world) {
	w.device("eve").leave()
	wait.Until(w.t, "the export has the time", func() bool {
		var out strings.Builder
		w.check(w.Admin.ExportUser(w.ctx(), w.id("eve"), &out))
		return strings.Contains(out.String(), `"last_seen":"2`)
	})
}

func exportOfConversations(w *world) {
	eve, bob := w.device("eve/phone"), w.device("bob")
	w.check(w.Admin.Edit(w.ctx(), w.ref("eve", "bob"), eve.say("bob", "tpyo"), []byte("typo")))
	w.check(w.Admin.Recall(w.ctx(), w.ref("bob", "eve"), bob.say("eve", "oops")))
	w.check(w.Admin.MarkRead(w.ctx(), w.ref("eve", "bob"), 2))
	w.check(w.Admin.SetPreferences(w.ctx(), w.ref("eve", "bob"), admin.PreferenceChange{OwnData: new("pinned")}))
	w.check(w.Admin.Block(w.ctx(), w.id("eve"), "bob"))
	w.check(w.Admin.Block(w.ctx(), w.id("cy"), "eve"))
	bob.say("eve", "withheld")
	for range 2 {
		bob.say("#team", "before")
		w.addMembers("team", "eve")
		w.check(w.Admin.React(w.ctx(), w.ref("eve", "#team"), bob.say("#team", "during"), "+"))
		w.check(w.Admin.RemoveMember(w.ctx(), "team", w.id("eve")))
	}
	bob.say("#team", "after")
	eve.say("#lobby", "no member")
	bob.say("#lobby", "not for her")
	w.addMembers("quiet", "eve")
	w.check(w.Admin.SetMuted(w.ctx(), w.tenant, "quiet", "eve", true))
	_, err := w.Admin.Ban(w.ctx(), w.id("eve/tablet"), 0, "stolen")
	w.check(err)

	w.same("the export", strings.Join(w.export("eve"), "\n"), `user eve
block bob
ban stolen
group_rule quiet true false
conversation bob 2 false pinned
message bob typo []
message bob (recalled)
conversation lobby 0 true
message lobby no member []
conversation quiet 0 false
membership quiet 0 0 false
conversation team 0 true
membership team 1 2 true
membership team 3 4 true
message team during [{+ 1 true}]
message team during [{+ 1 true}]
end`)
	other := &world{Cluster: w.Cluster, t: w.t, tenant: "other"}
	w.same("in another tenant", other.export("eve"), "[user eve end]")
	_, err = w.Admin.ForgetUser(w.ctx(), w.id("eve"))
	w.check(err)
	w.same("after her deletion", w.export("eve"), "[user eve ban stolen end]")
}

func exportOfManyPages(w *world) {
	want := []string{"user eve", "conversation big 0 true"}
	var all []admin.ImportedMessage
	for i := range 1200 {
		m := admin.ImportedMessage{Key: fmt.Sprint(i), From: "bob", Kind: wire.ToGroup, To: "big", Time: time.Unix(1e9, 0)}
		if m.Payload = new(m.Key); i%3 == 1 {
			m.From, want = "eve", append(want, fmt.Sprintf("message big %d []", i))
		}
		all = append(all, m)
	}
	for some := range slices.Chunk(all, 300) {
		_, err := w.Admin.Import(w.ctx(), admin.ImportRequest{Tenant: w.tenant, Messages: some})
		w.check(err)
	}
	w.same("the export", w.export("eve"), fmt.Sprint(append(want, "end")))
}

func exportOfMQTT(w *world) {
	w.tenant = ""
	addr := w.Nodes[0].Addrs().MQTT
	away := mqtttest.Connect(w.t, addr, packet.Connect{Version: packet.V311, ClientID: "eve/lamp"})
	away.Subscribe("home/#", 1)
	away.Disconnect()
	will := &packet.Will{Topic: "status", Payload: []byte("gone")}
	bob := mqtttest.Connect(w.t, addr, packet.Connect{Version: packet.V311, ClientID: "bob", Will: will})
	queued := []string{"user eve", "mqtt_session eve/lamp", "mqtt_subscription eve/lamp home/#"}
	published := []string{"user bob", "mqtt_session bob", "mqtt_will bob gone"}
	for i := range 260 { // more than a page
		bob.PublishWith(packet.Publish{Topic: "home/light", Payload: fmt.Append(nil, i), QoS: 1, Retain: i == 0})
		queued = append(queued, fmt.Sprint("mqtt_queued eve/lamp ", i))
		published = append(published, fmt.Sprint("mqtt_published ", i))
	}
	w.same("the subscriber", w.export("eve"), fmt.Sprint(append(queued, "end")))
	w.same("the publisher", w.export("bob"), fmt.Sprint(append(published, "end")))
}
