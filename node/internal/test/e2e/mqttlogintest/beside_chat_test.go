package mqttlogintest

import (
	"fmt"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

// narrowACL lets ann do everything, and eve read a little.
const narrowACL = "pattern read devices/%c/#\nuser ann\ntopic #\nuser eve\ntopic read public/#\ntopic deny public/keys\n"

func startNarrow(t *testing.T, size int, change func(*node.Config)) *scene {
	users := linesOf(t, "ann", "eve")
	f := newFiles(t, users, narrowACL)
	return &scene{testcluster.Start(t, size, f.use, change), f, t, users}
}

func (s *scene) rewrite(file, text string) {
	replace(s.t, file, text)
	for _, n := range s.Nodes {
		n.Reload()
	}
}

func (s *scene) awaitHint(text string, want bool) {
	s.t.Helper()
	wait.Until(s.t, fmt.Sprintf("the hint %q to be %t", text, want), func() bool {
		status, err := s.Admin.ClusterStatus(s.t.Context())
		return err == nil && strings.Contains(fmt.Sprint(status.Hints), text) == want
	})
}

func TestHintsAboutAccounts(t *testing.T) {
	s := startNarrow(t, 1, nil)
	s.rewrite(s.passwords, "# nobody\n")
	s.awaitHint("password file has no users", true)
	s.rewrite(s.passwords, s.userLines)
	s.awaitHint("password file has no users", false)
}

func TestAccountsInTheirOwnTenant(t *testing.T) {
	s := startNarrow(t, 1, func(cfg *node.Config) { cfg.MQTTOptions.Tenant, cfg.MQTTOptions.Anonymous = "devices", true })
	hello := as("tom", "phone")
	hello.Password = []byte(s.token("tom"))
	tom, meter, guest := s.connect(hello, "#"), s.connect(as("ann", "meter"), "#"), s.connect(as("", "g"), "#")
	for range 2 { // a message of the other tenant would come in between
		tom.Publish("devices/g", "chat", 1)
		tom.Take("devices/g", "chat")
		meter.Publish("devices/g", "reading", 1)
		meter.Take("devices/g", "reading")
		guest.Take("devices/g", "reading")
	}
}

func TestGeneratedIDsHaveNoLastSeen(t *testing.T) {
	s := startNarrow(t, 1, func(cfg *node.Config) { cfg.LastSeen = true })
	for _, id := range []string{"", "", "mqttjs_0a1b2c3d", "kitchen"} {
		s.connect(as("ann", id)).Disconnect()
	}
	wait.Until(t, "the time of the fixed id", func() bool {
		p, err := s.Admin.Presence(t.Context(), wire.ClientID{ID: "mqtt~ann~kitchen"})
		return err == nil && !p.LastSeen.IsZero()
	})
	usage, err := s.Admin.StoreQuotas(t.Context())
	check(t, err)
	if len(usage.Tenants) != 1 || usage.Tenants[0].Bytes != 100 {
		t.Errorf("want one row, got %+v", usage.Tenants)
	}
}
