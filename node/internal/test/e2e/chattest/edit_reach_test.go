package chattest

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

func TestEditReaches(t *testing.T) {
	inEachStore(t, 2, testcluster.WithMQTT, stories{
		"what waits for MQTT clients": editReachesMQTTQueues,
		"a new device that has moved": editReachesMovedDevice,
		"a new device with a page":    editReachesDeviceWithPage,
	})
}

func editReachesMQTTQueues(w *world) {
	w.tenant = ""
	bot, witnesses := w.device("bot"), []*device{w.device("witness/a"), w.device("witness/b")} // one at each node
	long := strings.Repeat("long", 50_000)
	var checks []func()
	for i, filter := range []string{"%s/a", "%s/+", "$u/%s"} {
		for j, expiry := range []uint32{0, 3600} {
			id := fmt.Sprint("m", i, j)
			with, topic := "#"+id+"/a", id+"/a"
			if filter[0] == '$' {
				with, topic = id, "$u/"+id
			}
			hello := packet.Connect{Version: packet.V5, ClientID: id, CleanStart: true}
			hello.ReceiveMaximum, hello.SessionExpiry = 1, expiry
			c := mqtttest.Connect(w.t, w.Nodes[(i+j)%2].Addrs().MQTT, hello)
			c.Subscribe(fmt.Sprintf(filter, id), 1)
			bot.say(with, "unacknowledged")
			first := c.Receive()
			grows, stays, shrinks := bot.say(with, "secret"), bot.say(with, "secret"), bot.say(with, long)
			w.check(bot.edit(with, grows, long))
			w.check(bot.edit(with, stays, "public"))
			w.check(bot.edit(with, shrinks, "short"))
			checks = append(checks, func() {
				c.Acknowledge(first)
				for _, text := range []string{long, "public", "short"} {
					c.Take(topic, text)
				}
			})
		}
	}
	bot.say("witness", "after the edits")
	for _, d := range witnesses {
		d.shows("after the edits")
	}
	wait.For(w.t, "all nodes to sweep their queues", func() error {
		_, err := w.Admin.ForgetUser(w.ctx(), w.id("nobody"))
		return err
	})
	for _, check := range checks {
		check()
	}
}

// The device syncs without a position, while its former session may deliver the former texts. It would
// drop the second copies.
func editReachesMovedDevice(w *world) {
	reviseForBob(w)
	w.same("the changes in the sync", changesInFirstSync(w, 2), "[edit recall]")
}

// A page may have had the former texts, for example while the sync waited for the store.
func editReachesDeviceWithPage(w *world) {
	reviseForBob(w)
	fetch := wire.Frame{Type: wire.TypeFetch, ID: 1, To: "ann"}
	w.same("the changes in the sync", changesInFirstSync(w, 1, fetch), "[edit recall]")
}

func reviseForBob(w *world) {
	ann := w.device("ann")
	w.check(ann.edit("bob", ann.say("bob", "helo"), "hello"))
	w.check(ann.Recall(w.ctx(), address("bob"), ann.say("bob", "oops")))
}

// changesInFirstSync logs bob in, asks the queries, and then syncs without a position.
func changesInFirstSync(w *world, attempt uint64, queries ...wire.Frame) (changes []wire.Type) {
	conn, err := net.Dial("tcp", w.Nodes[0].Addrs().ClientTCP)
	w.check(err)
	defer conn.Close()
	w.check(conn.SetDeadline(time.Now().Add(wait.Patience)))
	frames := wire.NewFrameReader(conn, 0)
	login := wire.Frame{Type: wire.TypeLogin, Version: wire.ProtocolVersion, Tenant: w.tenant, Client: "bob", Instance: 1, Attempt: attempt, Keep: 1}
	sync := wire.Frame{Type: wire.TypeSync, ID: 9, Revision: wire.ChatRevision}
	for _, f := range slices.Concat([]wire.Frame{login}, queries, []wire.Frame{sync}) {
		_, err := conn.Write(wire.AppendFrame(nil, &f))
		w.check(err)
		for f.Type != wire.TypeWelcome && f.Type != wire.TypeResult {
			if w.check(frames.Next(&f)); f.Type.ChangesStore() {
				changes = append(changes, f.Type)
			}
		}
	}
	return changes
}
