package upgradetest

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/base/system"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

// The three nodes of a frozen cluster start with this program, raise the feature level by themselves,
// and answer as their release did. testdata/formats/freeze-cluster.sh has the story.
func TestFrozenClusters(t *testing.T) {
	t.Parallel()
	for format, level := range map[int]uint32{2: 7, 7: 14} {
		t.Run(fmt.Sprint("level", level), func(t *testing.T) {
			t.Parallel()
			folder := fmt.Sprintf("%s%d/cluster/", formats, format)
			s := unzip(t, folder+"folders.zip")
			s.readAnswers(folder + "answers.json")
			same(t, "the sample's level", s.Level, level)
			adminToken, loginToken := s.oldCredentials()
			meter, valve := s.loginToken("meter"), s.loginToken("valve")

			nodes := s.startCluster()
			for _, r := range nodes {
				r.with(adminToken, loginToken).answersLike(s)
			}
			nodes[0].closedItsGroups()
			if format >= 3 {
				nodes[2].hasMeter(meter, valve)
			}
			nodes[0].storesInEqualCopies(len(nodes))
		})
	}
}

// startCluster connects the nodes by a network in memory, on which their mesh addresses are always free.
// Their certificates have expired, as those in a sample do after 90 days.
func (s *sample) startCluster() (nodes []*running) {
	network := simnet.New(len(s.Nodes), 200*time.Microsecond, rand.New(rand.NewPCG(seed.Of(s.t), 1)))
	var configs []node.Config
	for i, n := range s.Nodes {
		s.expireCertificate(n)
		cfg := config(filepath.Join(s.dir, n.Name))
		cfg.Name, cfg.Mesh.Bind, cfg.Timings = n.Name, n.Addrs.Mesh, node.Timings{}
		cfg.ClientWS.Bind, cfg.MQTT.Bind = "127.0.0.1:0", "127.0.0.1:0"
		cfg.Host = &system.Host{ListenPacket: network.Host(i).ListenPacket}
		configs = append(configs, cfg)
	}
	for _, n := range testcluster.New(s.t).StartAll(configs...) {
		nodes = append(nodes, &running{Node: n, t: s.t})
	}
	return nodes
}

func (r *running) answersLike(s *sample) {
	t := r.t
	t.Helper()
	check(t, r.login())
	r.hasMinimumLevel(r.admin)
	api := r.as(s.read("api.key"))
	status, err := api.ClusterStatus(t.Context())
	check(t, err)
	same(t, "cluster", status.ClusterID, s.Status.ClusterID)
	same(t, "settings", status.Settings, s.Status.Settings)
	bans, err := api.Bans(t.Context(), nil)
	check(t, err)
	sameSet(t, "bans", bans, s.Bans)
	keys, err := api.APIKeys(t.Context())
	check(t, err)
	sameSet(t, "API keys", keys, s.Keys)

	same(t, "conversations in the sample", len(s.Pages), 2)
	laterFields := cmpopts.IgnoreFields(admin.StoredMessage{}, "Version")
	for _, want := range s.Pages {
		got, err := api.Messages(t.Context(), admin.ConversationRef{User: want.User, Kind: want.Kind, With: want.With}, admin.MessageQuery{})
		check(t, err)
		if diff := cmp.Diff(want, got, laterFields); diff != "" {
			t.Errorf("at %s (-want +got):\n%s", r.Name(), diff)
		}
	}
}

// closedItsGroups checks that the new level has made the groups private, and opens them as an operator would.
func (r *running) closedItsGroups() {
	t := r.t
	t.Helper()
	defaults, err := r.admin.GroupDefaults(t.Context())
	check(t, err)
	same(t, "access without a setting", defaults.Access, admin.AccessMembers)
	check(t, r.admin.SetGroupDefault(t.Context(), "*", admin.AccessOpen))
}

// hasMeter checks the persistent MQTT session with its queue and its subscription, and the retained message.
func (r *running) hasMeter(meterToken, valveToken string) {
	t := r.t
	t.Helper()
	meter := mqtttest.Dial(t, r.MQTTAddr(), packet.V5)
	ack := meter.Login(packet.Connect{Version: packet.V5, ClientID: "meter", Password: []byte(meterToken), SessionExpiry: packet.NeverExpires})
	if ack.Reason != packet.Success || !ack.SessionPresent {
		t.Fatalf("the meter's session: %+v", ack)
	}
	meter.Take("plant/valve", "open")
	valve := mqtttest.Connect(t, r.MQTTAddr(), packet.Connect{Version: packet.V5, ClientID: "valve", Password: []byte(valveToken), CleanStart: true})
	valve.Publish("plant/valve", "closed", 1)
	meter.Take("plant/valve", "closed")
	valve.Subscribe("state/#", 1)
	valve.Take("state/valve", "on")
}

func (r *running) storesInEqualCopies(copies int) {
	t := r.t
	t.Helper()
	sent, err := r.admin.Send(t.Context(), admin.SendRequest{From: "alice", To: "bob", Keep: true, Payload: new("after the upgrade")})
	check(t, err)
	same(t, "result", sent.Result, "stored")
	awaitEqualCopies(t, r.admin, copies)
}

func awaitEqualCopies(t *testing.T, api *admin.Client, copies int) {
	t.Helper()
	wait.For(t, "equal copies of the store", func() error {
		v, err := api.VerifyStore(t.Context())
		if err == nil && (!v.Agree || len(v.Nodes) != copies) {
			err = fmt.Errorf("%+v", v)
		}
		return err
	})
}
