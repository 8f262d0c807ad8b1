package doortest

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/internal/access"
	"imroute/node/internal/store/mqttstate"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
)

// rule is a row of the table. Its cells have a letter for each timing: y if the secret arrives, n if it does
// not, and a dot if the door has no wait.
//
// At an entrance the rule is about sam. It comes before he connects, or between that and the sending.
//
// At an exit it is about rita. It comes before she asks; or after that, only while the secret is said; or while
// the secret waits for her.
type rule struct {
	name             string
	facts            string // the flags, lists and hooks that it exercises
	prepare          func(*scene)
	set              func(s *scene, on bool)
	entrances, exits string
}

// The columns are those of entrances and exits:
//
//	send, keep, QoS 0, QoS 1, retain, will, delayed will, direct, inbox, HTTP with QoS 0, with QoS 1, edit, data, piece, reaction,
//	    send in a slot, direct in a slot
//	join, watch, topic, filter, share, window, sync, queue, of kept, of a share, hand-over, retained, to a queue,
//	    join in a slot, sync in a slot, replay
var rules = []rule{
	{
		name: "none", set: func(*scene, bool) {},
		entrances: "yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy",
		exits:     "yy. yy. yy. yy. yy. yyy yyy yyy yyy yyy yyy yyy yyy yy. yyy yyy",
	},
	{
		// A token lasts as long as its connection. A back end has none.
		name: "token", facts: "Send Join Watch", set: confine,
		entrances: "ny ny ny ny ny ny ny ny ny yy yy ny ny ny ny ny ny",
		exits:     "ny. ny. ny. ny. ny. nyy nyn nyn nyn nyn nyn nyn nyn ny. nyn nyn",
	},
	{
		// A retained message is the present state, so a user who is added again gets it.
		name: "removed", facts: "GroupPrivate", prepare: privateRoom, set: remove,
		entrances: "nn nn nn nn nn nn nn yy yy nn nn nn nn nn nn nn yy",
		exits:     "nn. nn. nn. nn. nn. nnn nnn nnn nnn nnn nnn nyn nyn nn. nnn nnn",
	},
	{
		// Who has joined for good while the group was open counts as a member again once it is open.
		name: "made private", facts: "GroupOpen", prepare: othersAreMembers, set: makePrivate,
		entrances: "nn nn nn nn nn nn nn yy yy nn nn nn nn nn yy nn yy",
		exits:     "nn. nn. nn. nn. nn. nnn nyn nnn nnn nnn nnn nyn nyn nn. nyn nnn",
	},
	{
		name: "private by default", prepare: othersAreMembers, set: makeDefaultPrivate,
		entrances: "nn nn nn nn nn nn nn yy yy nn nn nn nn nn yy nn yy",
		exits:     "nn. nn. nn. nn. nn. nnn nyn nnn nnn nnn nnn nyn nyn nn. nyn nnn",
	},
	{
		name: "muted", facts: "GroupMuted", set: mute,
		entrances: "nn nn nn nn nn nn nn yy yy nn nn nn nn nn nn nn yy",
		exits:     "yy. yy. yy. yy. yy. yyy yyy yyy yyy yyy yyy yyy yyy yy. yyy yyy",
	},
	{
		name: "announcements", facts: "GroupAnnouncements GroupWriter", prepare: annWrites, set: announce,
		entrances: "nn nn nn nn nn nn nn yy yy nn nn nn nn nn nn nn yy",
		exits:     "yy. yy. yy. yy. yy. yyy yyy yyy yyy yyy yyy yyy yyy yy. yyy yyy",
	},
	{
		// A ban ends connections. What is stored waits until it is lifted.
		name: "banned", set: ban,
		entrances: "nn nn nn nn nn nn nn nn nn nn nn nn nn nn nn nn nn",
		exits:     "nn. nn. nn. nn. nn. nn. nyn nyn nyn nyn nyn nyn nyn nn. nyn nnn",
	},
	{
		name: "blocked", set: block,
		entrances: "yy yy yy yy yy yy yy nn nn yy yy yy yy yy yy yy nn",
		exits:     "yy. yy. yy. yy. yy. yyy yyy yyy yyy yyy yyy yyy yyy yy. yyy yyy",
	},
	{
		// A will is decided on at the login.
		name: "message hook", facts: "BeforeMessage", set: veto(hasSecret),
		entrances: "nn nn nn nn nn ny ny nn nn nn nn nn nn nn nn nn nn",
		exits:     "yy. yy. yy. yy. yy. yyy yyy yyy yyy yyy yyy yyy yyy yy. yyy yyy",
	},
	{
		name: "message hook reads properties", set: veto(hasSubject),
		entrances: "yy yy nn nn nn ny ny yy nn nn nn yy yy yy yy yy yy",
	},
	{
		name: "message hook reads flags", set: veto(func(m *node.PendingMessage) bool { return m.MQTT != nil && m.MQTT.Retain }),
		entrances: "yy yy yy yy nn ny ny yy yy yy yy yy yy yy yy yy yy",
	},
	{
		// Each login is asked about again, also for a persistent membership that it has made. A watch is no join.
		name: "join hook", facts: "BeforeJoin", set: veto(func(j node.PendingJoin) bool { return j.Group != lobby }),
		entrances: "yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy",
		exits:     "ny. yy. ny. ny. ny. nyy nyn nyn nyn nyn nyn nyn nyn ny. nyn nyn",
	},
	{
		// A will takes its room at the login.
		name: "quota", set: exhaustQuota,
		entrances: "yy nn yy nn nn ny ny nn nn yy nn nn nn nn nn yy nn",
	},
}

func confine(s *scene, on bool) {
	s.grants = auth.Lists{}
	if on {
		only := []string{"group:" + lobby}
		s.grants = auth.Lists{Send: &only, Join: &only, Watch: &only}
	}
}

func privateRoom(s *scene) {
	s.addMembers("sam", "rita", "ann")
	s.setAccess(room, admin.AccessMembers)
}

func remove(s *scene, on bool) {
	if on {
		s.check(s.Admin.RemoveMember(s.ctx(), room, s.id(s.subject)))
	} else {
		s.addMembers(s.subject)
	}
}

func othersAreMembers(s *scene) {
	s.addMembers(slices.DeleteFunc([]string{"rita", "ann"}, func(user string) bool { return user == s.subject })...)
}

var accessIf = map[bool]string{true: admin.AccessMembers, false: admin.AccessOpen}

func makePrivate(s *scene, on bool) { s.setAccess(room, accessIf[on]) }

func makeDefaultPrivate(s *scene, on bool) {
	s.setAccess(lobby, admin.AccessOpen)
	s.setAccess("later", admin.AccessOpen)
	s.check(s.Admin.SetGroupDefault(s.ctx(), s.tenant, accessIf[on]))
}

func mute(s *scene, on bool) { s.check(s.Admin.SetMuted(s.ctx(), s.tenant, room, s.subject, on)) }

func annWrites(s *scene) { s.check(s.Admin.SetWriter(s.ctx(), s.tenant, room, "ann", true)) }

func announce(s *scene, on bool) {
	_, err := s.Admin.SetGroup(s.ctx(), room, admin.GroupChange{Tenant: s.tenant, Announcements: &on})
	s.check(err)
}

func ban(s *scene, on bool) {
	if !on {
		s.check(s.Admin.Unban(s.ctx(), s.id(s.subject)))
		return
	}
	_, err := s.Admin.Ban(s.ctx(), s.id(s.subject), 0, "")
	s.check(err)
}

// block is for direct messages, so it changes nothing in the room.
func block(s *scene, on bool) {
	other := map[string]string{"sam": "sam", "rita": "ann"}[s.subject]
	if on {
		s.check(s.Admin.Block(s.ctx(), s.id("rita"), other))
	} else {
		s.check(s.Admin.Unblock(s.ctx(), s.id("rita"), other))
	}
}

// veto makes one of the hooks refuse.
func veto[Question any](refuses func(Question) bool) func(*scene, bool) {
	return func(s *scene, on bool) {
		s.setVeto(func(question any) bool {
			q, asked := question.(Question)
			return on && asked && refuses(q)
		})
	}
}

func hasSecret(m *node.PendingMessage) bool { return strings.Trim(string(m.Payload), `"`) == secret }

func hasSubject(m *node.PendingMessage) bool {
	return m.MQTT != nil && slices.Contains(m.MQTT.UserProperties, [2]string{"subject", secretSubject})
}

func exhaustQuota(s *scene, on bool) {
	if on {
		s.check(s.Admin.SetStoreQuota(s.ctx(), s.tenant, 1))
	} else {
		s.check(s.Admin.RemoveStoreQuota(s.ctx(), s.tenant))
	}
}

// until returns the payloads at which rita stops reading. A secret that should come is waited for.
func until(passes bool) []string {
	if passes {
		return []string{secret}
	}
	return []string{secret, mark}
}

// enter reports whether the secret passes an entrance. Rita has a persistent session, so that she gets what is
// published live as well as what is queued.
func (s *scene) enter(r *rule, door *entrance, timing int, passes bool) bool {
	rita := s.mqtt(persistent("rita"), room, "$u/rita")
	s.mqtt(persistent("sam")).leave()
	if door.revises != nil {
		door.revises(s)
	}
	if timing == 0 {
		r.set(s, true)
	}
	send := door.open(s)
	if timing == 1 {
		r.set(s, true)
	}
	send()
	if s.tooSlow {
		return passes
	}
	if door.revises != nil {
		return s.inFeed()
	}
	r.set(s, false)
	if door.direct {
		s.ann.publish("$u/rita", mark, 1, false)
	} else {
		s.ann.publish(room, mark, 1, false)
	}
	retained, err := s.Admin.Retained(s.ctx(), room, admin.GroupQuery{Tenant: s.tenant})
	s.check(err)
	return rita.gets(until(passes)...) || len(retained.Messages) > 0
}

// leave reports whether the secret passes an exit.
func (s *scene) leave(r *rule, door *exit, timing int, passes bool) bool {
	if timing == 0 {
		r.set(s, true)
	}
	gets := door.open(s)
	if timing == 1 {
		r.set(s, true)
	}
	if door.say != nil {
		door.say(s)
	} else {
		s.ann.publish(room, secret, 1, false)
	}
	if timing > 0 {
		r.set(s, timing == 2)
	}
	return gets(until(passes)...)
}

var (
	entranceTimings = []string{"at once", "after the login"}
	exitTimings     = []string{"at once", "while it is said", "while it waits"}
)

// cell is one attempt with its expected result.
type cell struct {
	name, subject string
	rule          *rule
	passes        bool
	try           func(*scene) bool
}

// tried returns the timings that are worth their time. If a rule never closes a door, the first one shows
// that, because the rule holds throughout.
func (r *rule) tried(letters string) string {
	if r.name == "none" || strings.Contains(letters, "n") {
		return letters
	}
	return letters[:1]
}

func cells(storedOnly bool) (all []cell) {
	for i := range rules {
		all = append(all, rules[i].cells(storedOnly)...)
	}
	return all
}

func (r *rule) cells(storedOnly bool) (all []cell) {
	for n, letters := range strings.Fields(r.entrances) {
		for timing, letter := range r.tried(letters) {
			if door, passes := &entrances[n], letter == 'y'; (passes || letter == 'n') && (door.stored || !storedOnly) {
				try := func(s *scene) bool { return s.enter(r, door, timing, passes) }
				all = append(all, cell{r.name + "/" + door.name + "/" + entranceTimings[timing], "sam", r, passes, try})
			}
		}
	}
	for n, letters := range strings.Fields(r.exits) {
		for timing, letter := range r.tried(letters) {
			if door, passes := &exits[n], letter == 'y'; (passes || letter == 'n') && (door.stored || !storedOnly) {
				try := func(s *scene) bool { return s.leave(r, door, timing, passes) }
				all = append(all, cell{r.name + "/" + door.name + "/" + exitTimings[timing], "rita", r, passes, try})
			}
		}
	}
	return all
}

func (c cell) run(t *testing.T, w *world) {
	for delay := uint32(1); ; delay *= 2 {
		s := w.newScene(t, c.subject)
		s.delay, s.ann = delay, s.mqtt(clean("ann"))
		if c.rule.prepare != nil {
			c.rule.prepare(s)
		}
		if got := c.try(s); got != c.passes {
			t.Errorf("the secret arrives: %t, want %t", got, c.passes)
		}
		if !s.tooSlow {
			return
		}
	}
}

// scenesAtOnce hides the waits for disks and deadlines.
const scenesAtOnce = 32

func (w *world) runAll(t *testing.T, all []cell) {
	var scenes sync.WaitGroup
	slots := make(chan struct{}, scenesAtOnce)
	for _, c := range all {
		slots <- struct{}{}
		scenes.Go(func() {
			defer func() { <-slots }()
			t.Run(c.name, func(t *testing.T) { c.run(t, w) })
		})
	}
	scenes.Wait()
}

func TestEachRuleAtEachDoorOfACluster(t *testing.T) {
	tier.Long(t, "hundreds of tenants on real nodes")
	t.Run("embedded", func(t *testing.T) { newWorld(t, 3, "").runAll(t, cells(false)) })
	t.Run("postgres", func(t *testing.T) {
		refusals := slices.DeleteFunc(cells(true), func(c cell) bool { return c.passes && c.rule.name != "none" })
		newWorld(t, 2, pgrig.Start(t).URL("imroute")).runAll(t, refusals)
	})
}

// noDoors has the policy's methods and the MQTT state's commands that carry no message to anybody, with the reason.
var noDoors = map[string]string{
	"ScreensJoins ScreensMessages ScreensPublishes":        "they tell whether there is a hook",
	"Private ForMembers Restricts HasBlocks Fences":        "they tell whether a check is needed",
	"ModeOf Unset UnsetAt ForMembersOnly PrivateByDefault": "likewise",
	"MayServe MayStay MayNotify EitherBlocks":              "services, renewals, pushes and read marks: see package access",
	"MayActFor HandleGrant Unsubscribed":                   "calls on a user's behalf, and the end of a filter's grant: see accesstest/lapsed_test.go and TestGrants",
	"Mark MayDevicePublish MayPublishWillOfAccount":        "they have tables of their own: see TestGrants",
	"RoomsAreUnknown":             "see TestDevicesWithoutTheStore",
	"MaySendDue":                  "see TestAccessIsCheckedAgainWhenAMessageIsDue",
	"SendsByJoinHook ScreenDue":   "see TestJoinHookIsAskedAgainWhenAMessageIsDue",
	"KindOf MayReachID IsPrivate": "see TestEachWayToAProgram",
	"QueueGrant SendsAsMember":    "the ledger applies their answers to queues and wills",
	"Epoch Release Discard Purge": "they only delete",
}

// TestTableIsComplete fails for a row without some door, for a way into the policy or the MQTT state that no door
// takes, and for a kind of rule that no row sets.
func TestTableIsComplete(t *testing.T) {
	var asked, set []string
	for _, door := range entrances {
		asked = append(asked, strings.Fields(door.asks)...)
	}
	for _, door := range exits {
		asked = append(asked, strings.Fields(door.asks)...)
	}
	for names := range noDoors {
		asked = append(asked, strings.Fields(names)...)
	}
	for _, r := range rules {
		set = append(set, strings.Fields(r.facts)...)
		wantCells(t, r.name, r.entrances, `[yn]{2}`, len(entrances))
		if r.exits != "" { // the rule has nothing to do with recipients
			wantCells(t, r.name, r.exits, `[yn]{2}[yn.]`, len(exits))
		}
	}
	wantCells(t, "ACL file", aclEntrances, `[yn]{2}|--`, len(entrances))
	wantCells(t, "ACL file", aclExits, `[yn]{2}[yn.]|---`, len(exits))
	want := func(list []string, name, what string) {
		if !slices.Contains(list, name) {
			t.Errorf("the table lacks %s %s", what, name)
		}
	}
	for method := range reflect.TypeFor[*access.Policy]().Methods() {
		want(asked, method.Name, "a door for the policy's")
	}
	for field := range reflect.TypeFor[mqttstate.Command]().Fields() {
		want(asked, field.Name, "a door for the ledger's")
	}
	for field := range reflect.TypeFor[auth.Lists]().Fields() {
		want(set, field.Name, "a rule for a token's list")
	}
	for field := range reflect.TypeFor[node.Hooks]().Fields() {
		if field.Type.Kind() == reflect.Func {
			want(set, field.Name, "a rule for the hook")
		}
	}
	for _, flag := range groupFlags(t) {
		want(set, flag, "a rule for")
	}
}

func wantCells(t *testing.T, rule, row, pattern string, doors int) {
	t.Helper()
	if found := regexp.MustCompile(pattern).FindAllString(row, -1); len(found) != doors || strings.Join(found, " ") != row {
		t.Errorf("the rule %q has %q: want %d cells like %s", rule, row, doors, pattern)
	}
}

// groupFlags returns the names of the raftfsm.GroupFlags.
func groupFlags(t *testing.T) (names []string) {
	source, err := os.ReadFile("../../../../../raftfsm/groups.go")
	list := regexp.MustCompile(`(?s)\tGroupPrivate .*?\n\n`).Find(source)
	for _, m := range regexp.MustCompile(`(?m)^\t(Group\w+)`).FindAllSubmatch(list, -1) {
		names = append(names, string(m[1]))
	}
	if len(names) < 2 {
		t.Fatalf("the flags of groups are %v: %v", names, err)
	}
	return names
}
