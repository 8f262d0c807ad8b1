//go:build linux

package examplestest

import (
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"imroute/node/admin"
	"imroute/testdata/kit/wait"
)

func TestPythonClient(t *testing.T) {
	needPrograms(t, "python3")
	t.Parallel()
	checkClient(t, "python3", "-B", examples+"/python/main.py")
}

// story is the user bob with an example client, and ann, who talks to him. Each step builds on
// the former ones.
type story struct {
	*cluster
	command                 []string
	tokenFile, positionFile string
	bob                     *terminal
	ann                     *peer
}

func checkClient(t *testing.T, command ...string) {
	dir := t.TempDir()
	s := &story{cluster: startCluster(t), command: command, tokenFile: dir + "/token", positionFile: dir + "/position"}
	if err := s.admin.SetGroupDefault(t.Context(), admin.EveryTenant, admin.AccessOpen); err != nil {
		t.Fatal(err)
	}
	s.wrongTokenEndsIt()
	node := s.followsGoaway()
	s.ann = s.connectPeer()
	s.sendsAndAcknowledges()
	s.usesGroups()
	s.survivesTheDeathOf(node)
	s.continuesFromItsPosition()
	s.staysAwayOnceReplaced()
}

func (s *story) wrongTokenEndsIt() {
	writeText(s.t, s.tokenFile, s.token("eve"))
	bob := s.startBob()
	if code := bob.exitCode(s.t); code != 1 || !strings.Contains(bob.text(), "ended: bad_token") {
		s.t.Fatalf("with the token of another user: exit code %d, %s", code, bob.text())
	}
	writeText(s.t, s.tokenFile, s.token("bob"))
}

// followsGoaway returns the node that bob moves to. He was given only the address of n1.
func (s *story) followsGoaway() (node string) {
	s.bob = s.startBob()
	s.bob.awaitNode()
	s.bob.enter("join lobby", "result: joined")
	s.drain("n1", false)
	line := s.bob.nextLine()
	node, moved := strings.CutPrefix(line, "connected to ")
	if !moved || node == "n1" {
		s.t.Fatalf("after goaway bob prints %q, want a move without a gap", line)
	}
	s.drain("n1", true)
	return node
}

func (s *story) sendsAndAcknowledges() {
	// The lengths need each of the three sizes of a WebSocket header.
	for _, repeats := range []int{1, 100, 10_000} {
		text := strings.Repeat("\"größe\"\t\\ <😀>.", repeats)
		s.ann.send(frame{"to": "bob", "ack": "client", "payload": text}, "delivered")
		s.bob.expect("ann: " + text)
		s.bob.typeIn("send ann " + text)
		s.ann.acknowledge(s.ann.expect("payload", text))
		s.bob.expect("result: delivered")
	}
	s.bob.enter("send carol hello", "result: offline")
	s.bob.typeIn("send car*l hello")
	if line := s.bob.nextLine(); !strings.HasPrefix(line, "result: bad_request (") || !strings.Contains(line, "'*'") {
		s.bob.t.Fatalf("the client prints %q, want the refusal with its text", line)
	}
}

func (s *story) usesGroups() {
	s.rejoinedLobby()
	s.ann.write(frame{"type": "join", "to": "hall"})
	s.ann.expect("reason", "joined")
	s.bob.enter("join hall", "result: joined")
	s.bob.enter("leave hall", "result: left")
	s.bob.enter("send #hall hello", "result: delivered")
	s.ann.expect("payload", "hello")
	s.ann.write(frame{"type": "leave", "to": "hall"})
	s.ann.expect("reason", "left")
	s.bob.enter("stay team", "result: joined")
	s.bob.enter("keep carol for later", "result: stored")
}

func (s *story) survivesTheDeathOf(node string) {
	twice := frame{"to": "bob", "ack": "client", "payload": "sent twice"}
	s.ann.send(twice, "delivered")
	s.bob.expect("ann: sent twice")
	s.bob.typeIn("send ann under way")
	unacknowledged := s.ann.expect("payload", "under way")

	s.nodes[node].Kill(s.t)
	s.bob.awaitNode()
	s.ann.acknowledge(unacknowledged)
	s.bob.expect("result: delivered") // of his repeat, which ann's node knows by its id

	// The new session does not know this message, so bob must acknowledge it and drop it.
	s.ann.send(twice, "delivered")
	s.rejoinedLobby()
	s.ann.send(frame{"kind": "group", "to": "hall", "ack": "owner", "payload": "he has left it"}, "offline")
}

func (s *story) rejoinedLobby() {
	wait.For(s.t, "bob in the lobby", func() error {
		s.ann.write(frame{"type": "send", "kind": "group", "to": "lobby", "ack": "owner", "payload": "anybody here?"})
		if result := s.ann.read(); result["reason"] != "delivered" {
			return fmt.Errorf("%v", result)
		}
		return nil
	})
	s.bob.expect("ann in #lobby: anybody here?")
}

func (s *story) continuesFromItsPosition() {
	s.ann.send(frame{"to": "bob", "keep": true, "payload": "first"}, "stored")
	s.bob.expect("ann: first")
	_ = s.bob.input.Close()
	if code := s.bob.exitCode(s.t); code != 0 {
		s.t.Fatalf("exit code %d at the end of the input", code)
	}
	s.ann.send(frame{"to": "bob", "keep": true, "payload": "second"}, "stored")
	s.ann.send(frame{"kind": "group", "to": "team", "keep": true, "payload": "third"}, "stored")
	s.bob = s.startBob()
	s.bob.expect("ann: second")
	s.bob.expect("ann in #team: third")
}

func (s *story) staysAwayOnceReplaced() {
	s.positionFile += "2"
	writeText(s.t, s.positionFile, "18446744073709551615") // void: ahead of the store
	second := s.startBob()
	if code := s.bob.exitCode(s.t); code != 1 || !strings.Contains(s.bob.text(), "ended: replaced") {
		s.t.Fatalf("after a second login: exit code %d, %s", code, s.bob.text())
	}
	for _, line := range []string{"bob: for later", "ann: first", "ann: second", "ann in #team: third"} {
		second.expect(line)
	}
}

// terminal is an example client with its input.
type terminal struct {
	*program
	t     *testing.T
	input io.WriteCloser
	lines int // how many were read
}

func (s *story) startBob() *terminal {
	s.t.Helper()
	cmd := exec.Command(s.command[0], slices.Concat(s.command[1:], []string{"bob", s.tokenFile, s.positionFile, s.url("n1")})...)
	input, err := cmd.StdinPipe()
	if err != nil {
		s.t.Fatal(err)
	}
	return &terminal{program: startProgram(s.t, cmd), t: s.t, input: input}
}

func (c *terminal) typeIn(line string) {
	c.t.Helper()
	if _, err := fmt.Fprintln(c.input, line); err != nil {
		c.t.Fatal(err)
	}
}

func (c *terminal) nextLine() (line string) {
	c.t.Helper()
	wait.For(c.t, "a line of the client", func() error {
		lines := strings.Split(c.text(), "\n")
		if c.lines == len(lines)-1 {
			return errors.New("it prints nothing")
		}
		line = lines[c.lines]
		return nil
	})
	c.lines++
	return line
}

func (c *terminal) awaitNode() {
	c.t.Helper()
	for line := c.nextLine(); !strings.HasPrefix(line, "connected to "); line = c.nextLine() {
		if !strings.HasPrefix(line, "disconnected: ") {
			c.t.Fatalf("the client prints %q before it is connected", line)
		}
	}
}

// expect checks the next line that is not about the connection.
func (c *terminal) expect(want string) {
	c.t.Helper()
	line := c.nextLine()
	for strings.HasPrefix(line, "connected to ") || strings.HasPrefix(line, "disconnected: ") {
		line = c.nextLine()
	}
	if line != want {
		c.t.Fatalf("the client prints %.200q, want %.200q", line, want)
	}
}

func (c *terminal) enter(command, answer string) {
	c.t.Helper()
	c.typeIn(command)
	c.expect(answer)
}
