//go:build linux

package examplestest

import (
	"context"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestTutorialQuotesItsApp(t *testing.T) {
	page := readText(t, tutorialPage)
	if words := len(strings.Fields(page)); words > 1200 {
		t.Errorf("the tutorial has %d words, want at most 1200", words)
	}
	unindented := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	app := unindented(strings.Join(slices.Collect(maps.Values(appFiles(t))), "\n"))
	for _, block := range codeBlock.FindAllStringSubmatch(page, -1) {
		if block[1] != "sh" && !strings.Contains(app, unindented(block[2])) {
			t.Errorf("no file of the app has\n%s", block[2])
		}
	}
}

const (
	vitePort, nginxPort = "70", "80"

	roomNames = ".rooms b"
	badge     = ".rooms .badge"
	texts     = "[role=log] span"
	refusal   = ".compose [role=alert]"
)

// tutorial is a reader with a tab of ann and two of bob. Each step builds on the former ones.
type tutorial struct {
	*reader
	browser context.Context
	ann     *tab
	bobs    [2]*tab
	said    []string // in the room
}

// TestTutorial does what docs/start/chat-in-production.md says.
func TestTutorial(t *testing.T) {
	t.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin")
	needPrograms(t, "bash", "make", "npm", "python3", "openssl", "nginx", browserProgram())
	s := &tutorial{reader: newReader(t)}
	s.runNextBlock("make build npm", "")
	s.runNextBlock("", "")
	s.runNextBlock("npm run dev", "npm run dev & vite=$!")
	s.browser = startBrowser(t)

	s.createsPrivateRoom()
	s.countsUnread()
	s.movesBehindNginx()
	s.keepsOutsidersOut()
	s.pushes()
	s.survivesKilledNode()
	s.moderates()

	s.runNextBlock("kill $(jobs -p)", "kill $(jobs -p) || true") // a shell without a terminal lists jobs that have ended
	if len(s.blocks) > 0 {
		t.Errorf("these commands of the tutorial were not run: %q", s.blocks)
	}
}

func (s *tutorial) open(port, user string) *tab {
	s.t.Helper()
	return openTab(s.t, s.browser, s.site(port, user))
}

// say sends messages, and waits until the sender's tab shows them.
func (s *tutorial) say(from *tab, messages ...string) {
	s.t.Helper()
	for _, text := range messages {
		from.submit(".compose", text, "button")
		s.said = append(s.said, text)
		from.sees(texts, s.said...)
	}
}

// manage presses one of ann's buttons for bob.
func (s *tutorial) manage(action string) {
	s.t.Helper()
	s.ann.submit(".members", "bob", "[value="+action+"]")
	s.ann.sees(".members output", "bob is "+action+"d.")
}

func (s *tutorial) bobHasUnread(count ...string) {
	s.t.Helper()
	for _, bob := range s.bobs {
		bob.sees(roomNames, "ann:plans")
		bob.sees(badge, count...)
	}
}

func (s *tutorial) createsPrivateRoom() {
	s.ann = s.open(vitePort, "ann")
	s.bobs[0] = s.open(vitePort, "bob") // one tab is there before the invitation, and one after
	s.ann.submit(".create", "plans", "button")
	s.ann.sees(roomNames, "ann:plans")
	s.manage("invite")
	s.bobs[1] = s.open(vitePort, "bob")
	s.bobHasUnread()

	const secret = `fetch("/data/n1/secrets/admin.token").then((response) => String(response.status))`
	if status, err := s.ann.eval(secret); status != "403" {
		s.t.Errorf("Vite answers a request for a node's secret with %s, %v", status, err)
	}
}

func (s *tutorial) countsUnread() {
	s.say(s.ann, "Hello Bob!", "The room is private.", "<b>Only</b> we two can read this.")
	s.bobHasUnread("3")
	s.ann.sees(badge)
	s.bobs[0].load()
	s.bobHasUnread("3")
	s.bobs[0].sees("title:first-of-type", "(3) bob")
	s.bobs[0].screenshot("-unread", 1000, 560)

	s.bobs[0].click(roomNames)
	s.bobs[0].sees(texts, s.said...)
	s.bobHasUnread()
	s.say(s.bobs[0], "Good to know.")
	s.ann.sees(texts, s.said...)
	s.bobHasUnread()
}

func (s *tutorial) movesBehindNginx() {
	s.run("kill $vite")
	s.runNextBlock("", "")
	for user, tabs := range map[string][]*tab{"ann": {s.ann}, "bob": s.bobs[:]} {
		for _, p := range tabs {
			p.url = s.site(nginxPort, user)
			p.load()
		}
	}
	s.ann.click(roomNames)
	s.ann.sees(texts, s.said...)
}

func (s *tutorial) keepsOutsidersOut() {
	eve := s.open(nginxPort, "eve")
	defer eve.close()
	const post = `fetch("/api/members", { method: "POST", headers: { "X-User": "eve" },
		body: '{"room":"ann:plans","action":"invite","user":"eve"}' }).then((response) => String(response.status))`
	if status, err := eve.eval(post); status != "403" {
		s.t.Errorf("eve invites herself: %s, %v", status, err)
	}
	eve.submit(".create", "plans", "button")
	eve.sees(roomNames, "eve:plans")
}

// pushes leaves bob with one unread message.
func (s *tutorial) pushes() {
	s.bobs[0].click(roomNames)
	s.bobs[0].sees(texts, s.said...)
	for _, bob := range s.bobs {
		bob.setHidden(true)
	}
	s.say(s.ann, "Lunch?")
	const line = "push to bob: 'Lunch?', badge 1"
	if !strings.Contains(s.page, line) {
		s.t.Errorf("the tutorial lacks %q", line)
	}
	s.seesInTerminal(line)
	s.bobs[0].sees(texts, s.said...)
	s.bobHasUnread("1") // a hidden tab reads nothing
}

func (s *tutorial) survivesKilledNode() {
	s.run("until imctl cluster health | grep -q 'may fail: 1'; do sleep 0.2; done")
	killed := s.ann.node()
	s.runNextBlock("n1.pid", killed+".pid")
	s.say(s.ann, "My node has just died.", "At noon?")
	if node := s.ann.node(); node == killed {
		s.t.Errorf("ann's tab still names %s", node)
	}
	s.bobHasUnread("3")
	s.bobs[0].sees(texts, s.said...)
	s.bobs[0].setHidden(false)
	s.bobHasUnread()
}

func (s *tutorial) moderates() {
	bob := s.bobs[0]
	bob.submit(".compose", "See https://example.com", "button")
	bob.sees(refusal, "No links, please.")
	bob.screenshot("-phone", 390, 720)

	s.manage("mute")
	bob.submit(".compose", "Can I still write?", "button")
	bob.shows(refusal, "the mute", func(got string) bool { return strings.Contains(got, "muted") })
	s.manage("unmute")
	s.say(bob, "Noon is fine.")
	s.ann.sees(texts, s.said...)
	s.ann.screenshot("-room", 1000, 560)

	s.manage("remove")
	bob.sees(".hint", "You are not a member of ann:plans.")
	for _, bob := range s.bobs {
		bob.sees(roomNames)
	}
}
