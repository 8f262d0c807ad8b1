//go:build linux

package darttest

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"
	mqtt "github.com/eclipse/paho.mqtt.golang"

	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/wait"
)

type object = map[string]any

// line has the fields of a driver's answers and events that this test reads.
type line struct {
	ID                 int
	Event, Error, Text string
	Count, Unread      json.Number
	Messages           []message
}

type message struct {
	Seq        json.Number
	From, Text string
}

// member is one user in the room, whose SDK is controlled through its driver for the scenarios.
type member struct {
	*process
	name   string
	lastID int
}

func (m *member) begin(t *testing.T, do string, command object) int {
	t.Helper()
	m.lastID++
	command["id"], command["who"], command["do"] = m.lastID, m.name, do
	text, err := json.Marshal(command)
	if err != nil {
		t.Fatal(err)
	}
	m.enter(t, string(text))
	return m.lastID
}

func (m *member) linesWhere(t *testing.T, matches func(line) bool) (found []line) {
	t.Helper()
	for _, text := range m.output() {
		var l line
		if err := json.Unmarshal([]byte(text), &l); err != nil {
			t.Fatalf("%s: %v: %s", m.name, err, text)
		}
		if matches(l) {
			found = append(found, l)
		}
	}
	return found
}

// call repeats a command until it succeeds, so the command must be idempotent.
func (m *member) call(t *testing.T, do string, command object) line {
	t.Helper()
	var answers []line
	wait.For(t, m.name+": "+do, func() error {
		id := m.begin(t, do, command)
		wait.Until(t, m.name+": the answer to "+do, func() bool {
			answers = m.linesWhere(t, func(l line) bool { return l.ID == id })
			return len(answers) > 0
		})
		if answers[0].Error != "" {
			return fmt.Errorf("the error is %s", answers[0].Error)
		}
		return nil
	})
	return answers[0]
}

func (m *member) received(t *testing.T) (texts []string) {
	t.Helper()
	for _, l := range m.linesWhere(t, func(l line) bool { return l.Event == "message" }) {
		texts = append(texts, l.Text)
	}
	return texts
}

func startMembers(t *testing.T) []*member {
	t.Helper()
	// The lock keeps this build apart from that of the JVM's own tests.
	run(t, root, "flock", "node/client/jvm", "make", "lint-jvm")
	target := root + "/node/client/jvm/client/target"
	classPath := target + "/classes:" + target + "/test-classes:" + strings.TrimSpace(read(t, target+"/classpath"))
	goDriver := filepath.Join(t.TempDir(), "godriver")
	run(t, ".", "go", "build", "-o", goDriver, "imroute/node/internal/test/kit/scenario/godriver")
	return []*member{
		{name: "dart", process: start(t, "dart", compile(t, "kernel", "test/driver_vm.dart"))},
		{name: "java", process: start(t, "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classPath, "imroute.driver.Driver")},
		{name: "js", process: start(t, jsCommand(root+"/node/internal/test/e2e/webtest/testdata/driver.mjs")...)},
		{name: "go", process: start(t, goDriver)},
	}
}

// awaitAddresses returns once a node names both others to its clients.
func awaitAddresses(t *testing.T, n *faults.Node) {
	t.Helper()
	wait.For(t, "the addresses", func() error {
		conn, _, err := websocket.Dial(t.Context(), url(n), &websocket.DialOptions{Subprotocols: []string{"imroute.v1.json"}})
		if err != nil {
			return err
		}
		defer conn.CloseNow()
		login := object{"type": "login", "version": 1, "client": "probe", "instance": "1", "attempt": "1"}
		if err := wsjson.Write(t.Context(), conn, login); err != nil {
			return err
		}
		var welcome struct{ Addrs []string }
		if err := wsjson.Read(t.Context(), conn, &welcome); err != nil || len(welcome.Addrs) < 2 {
			return fmt.Errorf("the node names %v: %v", welcome.Addrs, err)
		}
		return nil
	})
}

// device is an MQTT client with a persistent session that has subscribed to the room.
type device struct {
	mqtt.Client
	received sync.Map // the payloads
}

func connectDevice(t *testing.T, nodes []*faults.Node) *device {
	t.Helper()
	d := &device{}
	options := mqtt.NewClientOptions().SetClientID("device").SetProtocolVersion(4).SetCleanSession(false).SetAutoReconnect(false)
	options.SetDefaultPublishHandler(func(_ mqtt.Client, m mqtt.Message) { d.received.Store(string(m.Payload()), true) })
	for _, n := range nodes {
		options.AddBroker("tcp://" + n.MQTT)
	}
	d.Client = mqtt.NewClient(options)
	t.Cleanup(func() { d.Disconnect(0) })
	wait.For(t, "the subscription", func() error { return d.do(func() mqtt.Token { return d.Subscribe("room", 1, nil) }) })
	return d
}

// do connects if need be, and waits for a call.
func (d *device) do(call func() mqtt.Token) error {
	if !d.IsConnectionOpen() {
		if token := d.Connect(); !token.WaitTimeout(wait.Patience) || token.Error() != nil {
			return fmt.Errorf("no connection: %v", token.Error())
		}
	}
	if token := call(); !token.WaitTimeout(wait.Patience) || token.Error() != nil {
		return fmt.Errorf("no acknowledgement: %v", token.Error())
	}
	return nil
}

// TestFiveClientsInOneRoom kills the node of all clients while each SDK has a message on its way.
func TestFiveClientsInOneRoom(t *testing.T) {
	needs(t, "node", "make", "flock", "mvn", "javac")
	members := startMembers(t)
	timings := faults.CalmTimings()
	timings.Idle = faults.DefaultTimings().Idle // only the kill may end a connection
	cluster := faults.Start(t, faults.Options{Timings: timings, MQTT: true})
	doomed := cluster.Nodes[0]
	awaitAddresses(t, doomed)
	device := connectDevice(t, cluster.Nodes)
	room := func() object { return object{"kind": "group", "to": "room"} }
	for _, m := range members {
		m.call(t, "connect", object{"client": m.name, "urls": []string{url(doomed)}, "tokens": []string{""}, "sync": true})
		m.call(t, "join", object{"to": "room", "keep": true})
	}
	members[0].call(t, "thread", room())

	rounds := []string{"before", "during", "after"}
	for _, round := range rounds {
		send := func(m *member) object {
			return object{"kind": "group", "to": "room", "keep": true, "key": round, "text": m.name + " " + round}
		}
		if round == "during" {
			doomed.Pause(t)
			for _, m := range members {
				m.begin(t, "send", send(m))
			}
			doomed.Kill(t)
		}
		for _, m := range members {
			m.call(t, "send", send(m))
		}
	}

	history := members[0].call(t, "history", room()).Messages
	if len(history) != len(rounds)*len(members) {
		t.Fatalf("the room has %v", history)
	}
	unread := json.Number(fmt.Sprint(len(rounds) * (len(members) - 1)))
	for _, m := range members {
		if got := m.call(t, "history", room()).Messages; !slices.Equal(got, history) {
			t.Errorf("%s has the history %v, and dart has %v", m.name, got, history)
		}
		if got := m.call(t, "unread", object{}).Count; got != unread {
			t.Errorf("%s has %s unread messages, want %s", m.name, got, unread)
		}
		wait.For(t, "the messages of "+m.name, func() error {
			// Messages with a key also return to their sender.
			if got := m.received(t); !slices.EqualFunc(got, history, func(text string, m message) bool { return text == m.Text }) {
				return fmt.Errorf("got %q, want %v", got, history)
			}
			return nil
		})
	}
	wait.For(t, "the thread in Dart", func() error {
		shown := members[0].linesWhere(t, func(l line) bool { return l.Event == "thread" })
		if len(shown) == 0 || !slices.Equal(shown[len(shown)-1].Messages, history) || shown[len(shown)-1].Unread != unread {
			return fmt.Errorf("it has shown %v", shown)
		}
		return nil
	})

	// A publish is a live message, so the device repeats it.
	wait.For(t, "the device", func() error {
		if err := device.do(func() mqtt.Token { return device.Publish("room", 1, false, "from the device") }); err != nil {
			return err
		}
		for _, m := range members {
			if !slices.Contains(m.received(t), "from the device") {
				return fmt.Errorf("%s has not got its message", m.name)
			}
		}
		for _, m := range history {
			if _, ok := device.received.Load(m.Text); !ok {
				return fmt.Errorf("it lacks %q", m.Text)
			}
		}
		return nil
	})
}
