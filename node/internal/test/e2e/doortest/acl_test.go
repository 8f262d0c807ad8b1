package doortest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// The ACL file's row of the table. A dash is a door of the SDKs or of back ends, which have no account. A will that
// only the store has was decided on when its connection ended. What is stored counts as said when it is delivered,
// but a session's own queue does not take what the file hides.
const (
	aclEntrances = "-- -- nn nn nn nn ny -- nn -- -- -- -- -- -- -- --"
	aclExits     = "--- --- nn. nn. nn. nnn --- nnn nnn nyn nyn nyn nyn --- --- ---"
)

// aclWorld is one node with an ACL file. Accounts are in the default tenant, so its scenes take turns.
type aclWorld struct {
	*world
	file    string
	version int
}

func (w *aclWorld) write(t *testing.T, denied string) {
	w.version++
	text := fmt.Sprintf("topic version/%d\nuser sam\ntopic #\ntopic $u/#\nuser rita\ntopic #\n", w.version)
	if denied != "" {
		text += fmt.Sprintf("user %s\ntopic deny %s\ntopic deny $u/rita\n", denied, room)
	}
	settled := time.Now().Add(-time.Minute)
	for _, err := range []error{
		os.WriteFile(w.file+".new", []byte(text), 0o600),
		os.Chtimes(w.file+".new", settled, settled),
		os.Rename(w.file+".new", w.file),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// deny returns when the node has read a file that keeps the subject out of the room, or lets it in.
func (w *aclWorld) deny(s *scene, on bool) {
	w.write(s.t, map[bool]string{true: s.subject}[on])
	w.Nodes[0].Reload()
	probe := mqtttest.Connect(s.t, w.Nodes[0].MQTTAddr(), packet.Connect{Version: packet.V5, CleanStart: true})
	wait.Until(s.t, "the new ACL file", func() bool {
		return !probe.TryPublish(packet.Publish{Topic: fmt.Sprint("version/", w.version), QoS: 1}).Failed()
	})
}

func (w *aclWorld) run(t *testing.T, c cell) {
	for delay := uint32(1); ; delay *= 2 {
		s := &scene{world: w.world, t: t, subject: c.subject, listed: true, delay: delay}
		w.scenes.Store("", s)
		w.deny(s, false)
		s.ann = s.mqtt(clean("ann"))
		if got := c.try(s); got != c.passes {
			t.Errorf("the secret arrives: %t, want %t", got, c.passes)
		}
		s.ann.publish(room, "", 1, true)
		page, err := s.Admin.MQTTSessions(s.ctx(), admin.GroupQuery{})
		s.check(err)
		for _, left := range page.Sessions {
			s.check(s.Admin.DeleteMQTTSession(s.ctx(), s.id(left.Client)))
		}
		if !s.tooSlow {
			return
		}
	}
}

func TestACLFileAtEachDoor(t *testing.T) {
	tier.Long(t, "dozens of scenes in turn")
	w := &aclWorld{file: filepath.Join(t.TempDir(), "acl")}
	w.write(t, "")
	w.world = newWorld(t, 1, "", func(cfg *node.Config) { cfg.MQTTOptions.ACLFile, cfg.MQTTOptions.Anonymous = w.file, true })
	open := strings.NewReplacer("nnn", "y..", "nyn", "y..", "nn.", "y..", "nn", "y.", "ny", "y.")
	for _, r := range []rule{
		{name: "allows", set: func(*scene, bool) {}, entrances: open.Replace(aclEntrances), exits: open.Replace(aclExits)},
		{name: "denies", set: w.deny, entrances: aclEntrances, exits: aclExits},
	} {
		for _, c := range r.cells(false) {
			t.Run(c.name, func(t *testing.T) { w.run(t, c) })
		}
	}
}
