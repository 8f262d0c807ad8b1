package nostore_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/cluster"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

func namesTag(t *testing.T, what string, why any) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(why), tag) {
		t.Errorf("%s: %v; want an error that names %s", what, why, tag)
	}
}

// refusesToStore tries all that a node without a store must refuse, and what must work all the same.
func refusesToStore(t *testing.T, at wire.Addrs, data string) {
	t.Helper()
	carol := dial(t, at, "carol")
	namesTag(t, "a stored message", keep(t, carol, "refused"))
	namesTag(t, "a cancellation", carol.CancelMessage(patient(t), "room", "key"))
	for _, option := range []client.SendOption{client.Schedule("key", time.Now().Add(time.Hour)), client.Unschedule("key")} {
		_, err := carol.Send(patient(t), "room", nil, option)
		namesTag(t, "a call for a schedule", err)
	}
	if r, err := carol.Send(patient(t), "room", []byte("live")); err != nil || r.Code != wire.Delivered {
		t.Errorf("a live message: %v, %v", r.Code, err)
	}

	for what, hello := range map[string]packet.Connect{
		"session": {SessionExpiry: 60},
		"will":    {CleanStart: true, Will: &packet.Will{Topic: "gone"}},
	} {
		hello.Version, hello.ClientID = packet.V5, what
		namesTag(t, "a stored "+what, mqtttest.Dial(t, at.MQTT, packet.V5).Login(hello).ReasonString)
	}
	device := mqtttest.Connect(t, at.MQTT, packet.Connect{Version: packet.V5, ClientID: "device", CleanStart: true})
	device.Subscribe("state", 1)
	device.Publish("state", "live", 1)
	device.Take("state", "live")
	device.Send(&packet.Publish{Topic: "state", Payload: []byte("refused"), Retain: true, QoS: 1, PacketID: device.NewID()})
	namesTag(t, "a retained message", device.Expect(packet.DISCONNECT).(*packet.Disconnect).ReasonString)

	if _, err := os.Stat(filepath.Join(data, "history")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the node has a folder for a copy: %v", err)
	}
}

func TestClusterThatStoresNothing(t *testing.T) {
	tier.Long(t, "builds a program without the store")
	t.Parallel()
	at, api, data := found(t)
	refusesToStore(t, at, data)
	namesTag(t, "a rule for the store", api.SetStoreRule(patient(t), admin.StoreRule{Count: 1}))
	awaitHealth(t, api, "")
	backup, _, err := api.Backup(patient(t))
	if err != nil {
		t.Fatal(err)
	}
	_ = backup.Close()

	namesTag(t, "a stored message while no voter has a store", keep(t, dial(t, join(t, at, "n2", ""), "alice"), "refused"))
}

func TestSettingsOfStoreAreRefused(t *testing.T) {
	tier.Long(t, "builds a program without the store")
	t.Parallel()
	for name, change := range map[string]func(*node.Config){
		"Store":    func(c *node.Config) { c.Store = "postgres://127.0.0.1:1/none" },
		"StoreMax": func(c *node.Config) { c.StoreMax = 1 << 30 },
	} {
		cfg := testcluster.Config(t)
		change(&cfg)
		_, _, err := start(t, cfg)
		namesTag(t, name, err)
	}
}

func TestFolderWithCopyIsRefused(t *testing.T) {
	tier.Long(t, "builds a program without the store")
	t.Parallel()
	cfg := testcluster.Config(t)
	n := testcluster.StartNode(t, cfg)
	if err := keep(t, dial(t, n.Addrs(), "alice"), "kept"); err != nil {
		t.Fatal(err)
	}
	testcluster.Stop(t, n)
	_, _, err := start(t, cfg)
	namesTag(t, "a folder with a copy", err)
	receives(t, dial(t, testcluster.StartNode(t, cfg).Addrs(), "bob"), "kept")
}

// awaitHealth waits until the cluster reports this problem, or none if that is empty.
func awaitHealth(t *testing.T, api *admin.Client, problem string) {
	t.Helper()
	wait.For(t, "the cluster's health", func() error {
		st, err := api.ClusterStatus(patient(t))
		got := strings.Join(st.Problems, "; ")
		if err == nil && (!strings.Contains(got, problem) || problem == "" && got != "") {
			err = fmt.Errorf("its problems are %q, want %q", got, problem)
		}
		return err
	})
}

func receives(t *testing.T, c *client.Client, text string) {
	t.Helper()
	if m, err := c.Receive(patient(t)); err != nil || string(m.Payload) != text {
		t.Fatalf("got %q, want %q: %v", m.Payload, text, err)
	}
}

// TestAmongNodesWithStore: the node without a store founds the cluster, so it votes and leads.
func TestAmongNodesWithStore(t *testing.T) {
	tier.Long(t, "builds a program without the store")
	t.Parallel()
	t.Run("embedded", func(t *testing.T) { amongNodesWithStore(t, "") })
	t.Run("postgres", func(t *testing.T) { amongNodesWithStore(t, pgrig.Start(t).URL("imroute")) })
}

func amongNodesWithStore(t *testing.T, database string) {
	at, api, data := found(t)
	voters := func(want ...string) {
		t.Helper()
		wait.For(t, "the voters", func() error {
			nodes, err := api.Nodes(patient(t))
			var got []string
			for _, n := range nodes {
				if n.Voter {
					got = append(got, n.Name)
				}
			}
			if err == nil && !slices.Equal(got, want) {
				err = fmt.Errorf("they are %v, want %v", got, want)
			}
			return err
		})
	}
	// With a database, n2 could replace n1 as the only voter before n3 is up. So it gets one afterwards.
	second := joiner(t, at, "n2", "")
	n2 := testcluster.StartNode(t, second)
	join(t, at, "n3", database)
	voters("n1", "n2", "n3")
	if database != "" {
		second.Store, second.Mesh.Bind = database, n2.Addrs().Mesh
		testcluster.Stop(t, n2)
		n2 = testcluster.StartNode(t, second)
	}

	alice := dial(t, n2.Addrs(), "alice")
	if err := keep(t, alice, "missed"); err != nil {
		t.Fatal(err)
	}
	bob := dial(t, at, "bob")
	receives(t, bob, "missed")
	refusesToStore(t, at, data)
	awaitHealth(t, api, "node n1 votes, but was built without the store")
	for _, change := range []func(context.Context, string, wire.ClientID) error{api.AddMember, api.RemoveMember} {
		if err := change(patient(t), "team", wire.ClientID{ID: "dave"}); err != nil {
			t.Errorf("changing the members of a group: %v", err)
		}
	}

	join(t, at, "n4", database)
	voters("n2", "n3", "n4")
	awaitHealth(t, api, "")
	if err := keep(t, alice, "new"); err != nil {
		t.Fatal(err)
	}
	receives(t, bob, "new")
	st, err := api.StoreStatus(patient(t))
	if err != nil || len(st.Nodes) != 4 || st.Writer == "n1" {
		t.Fatalf("the store: %+v, %v", st, err)
	}
	for _, n := range st.Nodes {
		if n.Copy == (n.Name == "n1") {
			t.Errorf("node %s has a copy: %t", n.Name, n.Copy)
		}
	}
	if _, err := api.Leave(patient(t), "n1"); err != nil {
		t.Errorf("the node cannot leave: %v", err)
	}
}

// TestRecovery: a recovery gives every peer a vote in the store, but not one without a store.
func TestRecovery(t *testing.T) {
	tier.Long(t, "builds a program without the store")
	t.Parallel()
	full := testcluster.Config(t)
	n1 := testcluster.StartNode(t, full)
	light := joiner(t, n1.Addrs(), "n2", "")
	_, stop, err := start(t, light)
	if err != nil {
		t.Fatal(err)
	}
	if err := keep(t, dial(t, n1.Addrs(), "alice"), "kept"); err != nil {
		t.Fatal(err)
	}
	stop()
	testcluster.Stop(t, n1)
	peers := []cluster.RecoverPeer{{Node: "n1", Voter: true}, {Node: "n2"}}
	for _, data := range []string{full.Data, light.Data} {
		if _, err := cluster.Recover(cluster.RecoverConfig{Data: data, Peers: peers}); err != nil {
			t.Fatal(err)
		}
	}
	light.Join, light.Token = []string{testcluster.StartNode(t, full).Addrs().Mesh}, ""
	at, _, err := start(t, light)
	if err != nil {
		t.Fatal(err)
	}
	receives(t, dial(t, at, "bob"), "kept")
}
