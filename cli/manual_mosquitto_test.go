//go:build unix

package cli

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// The broker that TestMoveFromMosquitto replaces. @ is its folder.
var mosquittoFiles = map[string]string{
	"mosquitto.conf":     "persistence false\nuser USER\ninclude_dir @/conf.d\n",
	"conf.d/bridge.conf": "connection cloud\naddress 127.0.0.1:CLOUD\ntopic sensors/# out 1\n",
	"conf.d/main.conf": "password_file @/passwords\nacl_file @/acl\nlistener PLAIN 127.0.0.1\n" +
		"listener SECURE 127.0.0.1\ncertfile @/cert.pem\nkeyfile @/key.pem\n",
	"cloud.conf": "user USER\nallow_anonymous true\nlistener CLOUD 127.0.0.1\n",
	"acl":        "user admin\ntopic #\ntopic read $SYS/#\nuser relay\ntopic read sensors/#\npattern sensors/%c/#\n",
	"password":   "root word\n",
}

// move is a folder in which the commands of docs/mqtt/from-mosquitto.md run.
type move struct {
	*devCluster
	t                    *testing.T
	plain, secure, cloud string // ports of the Mosquittos
}

// TestMoveFromMosquitto follows docs/mqtt/from-mosquitto.md on one machine, so the nodes get other ports.
func TestMoveFromMosquitto(t *testing.T) {
	tier.Long(t, "starts Mosquitto and three nodes")
	needPrograms(t, "openssl", "mosquitto", "mosquitto_pub", "mosquitto_sub")
	steps := blocks(t, "mqtt/from-mosquitto.md", "sh")
	translate, copyRetained, createSession := steps[0], steps[2], steps[3]
	m := newMove(t)
	m.startMosquitto("cloud.conf", m.cloud)
	old := m.startMosquitto("mosquitto.conf", m.plain)
	const messages = 3000
	m.retain(messages)

	m.expect(strings.ReplaceAll(translate, "/etc/mosquitto", m.dir),
		"mosquitto.conf:1: persistence: ", "bridge.conf:1: connection: ")
	plain, secure := m.startNodes()
	copyRetained = strings.ReplaceAll(copyRetained, "old.example.com:1883", "127.0.0.1:"+m.plain)
	m.expect(copyRetained, fmt.Sprintf("copied %d retained messages", messages))

	const admin = " -h 127.0.0.1 -u admin -P 'root word' -p "
	list := fmt.Sprintf("mosquitto_sub -V 5 -q 2 -t '#' -C %d -W 120 -F '%%t %%q %%r %%x %%C %%R %%D %%F %%P'", messages)
	list += " -D connect receive-maximum 65535" + admin
	sorted := func(port string) []string { return slices.Sorted(strings.Lines(m.run(t, list+port))) }
	if had, has := sorted(m.plain), sorted(plain[2]); !slices.Equal(had, has) || len(has) != messages {
		t.Errorf("Mosquitto has %d messages from %q on, and the cluster %d from %q on", len(had), had[0], len(has), has[0])
	}
	m.expect("imctl mqtt retained --filter state/1 | grep -v never", "state/1")

	// The second copy brings what has changed at Mosquitto, and keeps what has changed at the cluster.
	m.run(t, "mosquitto_pub -r -q 1 -t state/1 -m old"+admin+m.plain+"; mosquitto_pub -r -q 1 -t state/2 -m new"+admin+plain[1])
	m.expect(copyRetained, fmt.Sprintf("copied %d ", messages-1), "left out 1 ")
	m.expect("mosquitto_sub -v -t state/1 -t state/2 -C 2 -W 120"+admin+plain[0], "state/1 old", "state/2 new")
	createSession = strings.NewReplacer("a.example.com", "127.0.0.1", "1883", plain[0]).Replace(createSession)
	m.run(t, createSession)
	old.end(t)

	m.write("relay.conf", "user USER\nlistener PLAIN 127.0.0.1\n"+mosquittoFiles["conf.d/bridge.conf"]+strings.NewReplacer(
		"a.example.com:1883", "127.0.0.1:"+plain[0], "b.example.com:1883", "127.0.0.1:"+plain[1],
		"c.example.com:1883", "127.0.0.1:"+plain[2]).Replace(blocks(t, "mqtt/from-mosquitto.md", "conf")[0]))
	m.startMosquitto("relay.conf", m.plain)
	device := "mosquitto_pub -h 127.0.0.1 --cafile cert.pem -V 5 -q 1 -r -m 21.5 -i s1 -u sensor -p " + secure[1]
	m.run(t, device+" -P sesame -t sensors/s1/heat")
	m.expect(device+" -P sesame -t sensors/s2/heat", "Not authorized")
	m.expect("! "+device+" -P wrong -t sensors/s1/heat", "Connection error")
	m.expect(strings.Replace(createSession, "'sensors/#' -E", "other -v -C 1 -W 120", 1), "sensors/s1/heat 21.5")
	m.expect("mosquitto_sub -h 127.0.0.1 -t '#' -v -C 1 -W 120 -p "+m.cloud, "sensors/s1/heat 21.5")
}

func newMove(t *testing.T) *move {
	m := &move{devCluster: &devCluster{dir: t.TempDir(), addrs: strings.NewReplacer()}, t: t}
	m.plain, m.secure, m.cloud = unusedPort(t), unusedPort(t), unusedPort(t)
	for name, text := range mosquittoFiles {
		m.write(name, text)
	}
	m.run(t, `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out cert.pem \
		-subj /CN=localhost -addext subjectAltName=IP:127.0.0.1
		imctl mqtt passwd --create passwords admin < password
		echo sesame | imctl mqtt passwd passwords relay
		echo sesame | imctl mqtt passwd passwords sensor`)
	return m
}

func unusedPort(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return fmt.Sprint(l.Addr().(*net.TCPAddr).Port)
}

func (m *move) write(name, text string) {
	me, err := user.Current() // as root, Mosquitto would change to a user who cannot read the folder
	if err != nil {
		m.t.Fatal(err)
	}
	text = strings.NewReplacer("@", m.dir, "USER", me.Username,
		"PLAIN", m.plain, "SECURE", m.secure, "CLOUD", m.cloud).Replace(text)
	path := filepath.Join(m.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		m.t.Fatal(err)
	}
}

func (m *move) expect(script string, parts ...string) {
	m.t.Helper()
	said := m.run(m.t, script)
	for _, part := range parts {
		if !strings.Contains(said, part) {
			m.t.Errorf("%s\nprints no %q:\n%s", script, part, said)
		}
	}
}

func (m *move) start(line string) *terminal {
	term := open(context.WithoutCancel(m.t.Context()), m.t, m.dir, line)
	m.t.Cleanup(func() {
		select {
		case <-term.done:
		default:
			term.end(m.t)
		}
	})
	return term
}

func (m *move) startMosquitto(config, port string) *terminal {
	term := m.start("mosquitto -c " + config)
	wait.For(m.t, "Mosquitto", func() error {
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		if err != nil {
			return fmt.Errorf("%w\n%s", err, term.said())
		}
		return conn.Close()
	})
	return term
}

// startNodes starts three nodes with the translated file, and returns the ports of their listeners.
func (m *move) startNodes() (plain, secure []string) {
	config, way := readText(m.t, filepath.Join(m.dir, "imroute.yaml")), "--bootstrap"
	var mesh string
	for i := range 3 {
		if i > 0 {
			token := regexp.MustCompile(`"token": "(.*)"`).FindStringSubmatch(m.run(m.t, "imctl cluster token create -o json"))
			way = "--no-context --join " + mesh + " --token " + token[1]
		}
		plain, secure = append(plain, unusedPort(m.t)), append(secure, unusedPort(m.t))
		name := fmt.Sprint("n", i+1)
		m.write(name+".yaml", strings.NewReplacer(":"+m.plain, ":"+plain[i], ":"+m.secure, ":"+secure[i]).Replace(config))
		node := m.start(fmt.Sprintf("imctl node start --config %s.yaml --name %[1]s --data %[1]s --lease 20s --quiet 1m %s "+
			"--mesh 127.0.0.1:0 --client 127.0.0.1:0 --client-ws 127.0.0.1:0 --admin 127.0.0.1:0", name, way))
		mesh = node.await(m.t, regexp.MustCompile(`is ready: mesh ([^,]+),`))[1]
	}
	return plain, secure
}

// retain gives Mosquitto binary messages with each QoS and all properties. They are more than it queues
// for a client with the usual settings.
func (m *move) retain(messages int) {
	conn, err := net.Dial("tcp", "127.0.0.1:"+m.plain)
	if err != nil {
		m.t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(wait.Patience)) // a read reports a broken connection
	in, out := bufio.NewReader(conn), bufio.NewWriter(conn)
	ask := func(p packets.Packet) {
		_, _ = p.WriteTo(out) // likewise
		_ = out.Flush()
		if _, err := packets.ReadPacket(in); err != nil {
			m.t.Fatal(err)
		}
	}
	ask(&packets.Connect{
		ProtocolName: "MQTT", ProtocolVersion: 5, ClientID: "filler", CleanStart: true, Properties: &packets.Properties{},
		UsernameFlag: true, Username: "admin", PasswordFlag: true, Password: []byte("root word"),
	})
	for i := range messages {
		p := &packets.Publish{
			Topic: fmt.Sprint("state/", i), Payload: []byte{0xFF, 0, byte(i)}, QoS: byte(i % 3), Retain: true, PacketID: 1,
			Properties: &packets.Properties{},
		}
		if i%2 == 1 {
			p.Payload, p.Properties = []byte("grün"), &packets.Properties{
				PayloadFormat: new(byte(1)), MessageExpiry: new(uint32(3600)),
				ContentType: "text/plain", ResponseTopic: "answers",
				CorrelationData: []byte{0xFE, 1},
				User:            []packets.User{{Key: "b", Value: "1"}, {Key: "a", Value: "2"}, {Key: "b", Value: "3"}},
			}
		}
		if p.QoS == 0 {
			_, _ = p.WriteTo(out) // the next answer covers it
			continue
		}
		if ask(p); p.QoS == 2 {
			ask(&packets.Pubrel{PacketID: 1, Properties: &packets.Properties{}})
		}
	}
}
