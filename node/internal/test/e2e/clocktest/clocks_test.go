package clocktest

import (
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/wait"
)

// visit connects an MQTT client whose session lasts a day, and reports whether that session was there.
func (m *machine) visit() bool {
	hello := packet.Connect{Version: packet.V5, ClientID: "sensor"}
	hello.SessionExpiry = uint32(day / time.Second)
	c := mqtttest.Dial(m.t, m.node.MQTTAddr(), packet.V5)
	present := c.Login(hello).SessionPresent
	c.Subscribe("commands", 1)
	c.Disconnect()
	return present
}

// TestOneWrongClock gives each node a turn, so that leader and writer have one.
func TestOneWrongClock(t *testing.T) {
	inBothStores(t, func(t *testing.T, store string) {
		first := newMachine(t, store).start()
		all := []*machine{first, first.invite("n2").start(), first.invite("n3").start()}
		for _, m := range all { // a sole voter's clock would be the majority
			wait.Until(t, "three voters", func() bool {
				st, err := m.api.ClusterStatus(t.Context())
				return err == nil && st.Voters == 3
			})
		}
		first.store("", 1)
		first.awaitHealth("")
		first.visit()
		_, err := first.api.Ban(t.Context(), wire.ClientID{ID: "mallory"}, day, "")
		first.check(err)
		for i, wrong := range all {
			wrong.shift(time.Duration(i+1) * 40 * day)
			all[(i+1)%3].awaitHealth("node " + wrong.cfg.Name + ": its clock is")
			wrong.store("", 1)
			wrong.wantKept(i + 2)
			wrong.wantPresent("a message", wrong.stamps("")...)
			token, err := wrong.api.ClientToken(t.Context(), wire.ClientID{ID: "bob"}, time.Hour, auth.Lists{})
			wrong.check(err)
			wrong.wantPresent("the end of a token", token.Expires)
			if bans, err := wrong.api.Bans(t.Context(), nil); len(bans) != 1 {
				t.Errorf("the bans are %v, %v", bans, err)
			}
			if !wrong.visit() {
				t.Error("the session has ended")
			}
			wrong.shift(0)
		}
		first.awaitHealth("")
	})
}

func TestSingleNodeBootsInThePast(t *testing.T) {
	inBothStores(t, func(t *testing.T, store string) {
		m := newMachine(t, store).start()
		m.store("", 2)
		m.stop()
		m.shift(to1970())
		m.start().awaitHealth("days behind")
		m.store("", 2)
		m.wantPresent("a message", m.stamps("")...)
		m.visit()
		m.shift(0)
		m.awaitOwnTime()
		if !m.visit() {
			t.Error("the session has ended")
		}

		m.stop()
		m.shift(-400 * day) // plausible, but before the last run
		m.start().awaitHealth("earlier than the node's last run")
		m.store("", 20)
		m.wantPresent("a message", m.stamps("")...)
		m.visit()
		m.shift(0)
		m.awaitOwnTime()
		m.wantKept(24)
		if !m.visit() {
			t.Error("the session has ended")
		}

		m.stop()
		m.shift(100 * day) // as if that time had passed
		m.start().awaitOwnTime()
		m.wantKept(0)
	})
}

// No last run disproves the clock of a new node, so its stamps are wrong.
func TestNothingExpiresByACorrection(t *testing.T) {
	inBothStores(t, func(t *testing.T, store string) {
		m := newMachine(t, store)
		m.cfg.Data = filepath.Join(m.cfg.Data, "new") // the date of an existing folder counts as a run
		m.shift(-400 * day)
		m.start().store("", 3)
		m.visit()
		wait.Until(t, "an absent session", func() bool {
			page, err := m.api.MQTTSessions(t.Context(), admin.GroupQuery{})
			return err == nil && len(page.Sessions) == 1 && page.Sessions[0].Left != nil
		})
		shop := mqtttest.Connect(t, m.node.MQTTAddr(), packet.Connect{Version: packet.V5, ClientID: "shop"})
		for _, topic := range []string{"commands", "state"} {
			p := packet.Publish{Topic: topic, Payload: []byte("on"), QoS: 1, Retain: topic == "state"}
			p.Properties.MessageExpiry = packet.Some(uint32(day / time.Second))
			shop.PublishWith(p)
		}
		shop.Disconnect()
		_, err := m.api.Ban(t.Context(), wire.ClientID{ID: "mallory"}, day, "")
		m.check(err)

		m.shift(0)
		m.awaitOwnTime()
		wait.Until(t, "a saved correction", func() bool {
			_, err := os.Stat(filepath.Join(m.cfg.Data, "corrections.json"))
			return err == nil
		})
		m.stop()
		m.start().wantKept(3)
		wait.Until(t, "a ban that lasts a day", func() bool {
			bans, err := m.api.Bans(t.Context(), nil)
			return err == nil && len(bans) == 1 && time.Until(*bans[0].Ends).Round(4*time.Hour) == day
		})
		hello := packet.Connect{Version: packet.V5, ClientID: "sensor"}
		hello.SessionExpiry = uint32(day / time.Second)
		sensor := mqtttest.Connect(t, m.node.MQTTAddr(), hello)
		queued := sensor.Take("commands", "on")
		sensor.Subscribe("state", 0)
		for _, p := range []*packet.Publish{queued, sensor.Take("state", "on")} {
			if left := time.Duration(p.Properties.MessageExpiry.Value) * time.Second; left.Round(4*time.Hour) != day {
				t.Errorf("the message to %s has %v left", p.Topic, left)
			}
		}
		sensor.Disconnect()

		m.stop()
		m.shift(31 * day) // as if that time had passed
		m.start().wantKept(0)
		wait.Until(t, "the end of the ban", func() bool {
			bans, err := m.api.Bans(t.Context(), nil)
			return err == nil && len(bans) == 0
		})
	})
}

func TestOutageCountsDespiteOneMachineWithoutBattery(t *testing.T) {
	inBothStores(t, func(t *testing.T, store string) {
		first := newMachine(t, store)
		first.cfg.Mesh.Bind = ports.Free(t)
		first.start()
		late, slow := first.invite("n2").start(), first.invite("n3").start()
		first.store("", 2)
		wait.Until(t, "a node that may fail", func() bool {
			st, err := first.api.ClusterStatus(t.Context())
			return err == nil && st.MayFail == 1
		})
		hello := packet.Connect{Version: packet.V5, ClientID: "door"}
		hello.SessionExpiry = uint32(100 * day / time.Second)
		door := mqtttest.Connect(t, first.node.MQTTAddr(), hello)
		door.Subscribe("commands", 1)
		door.Disconnect()
		wait.Until(t, "an absent session", func() bool {
			page, err := first.api.MQTTSessions(t.Context(), admin.GroupQuery{})
			return err == nil && len(page.Sessions) == 1 && page.Sessions[0].Left != nil
		})
		command := func(text string) {
			q := admin.PublishRequest{Topic: "commands", Payload: &text, QoS: 1}
			q.Properties = &admin.MQTTProperties{MessageExpiryInterval: new(uint32(3600))}
			wait.For(t, "a queued command", func() error { _, err := first.api.Publish(t.Context(), q); return err })
		}
		command("stale")

		late.stop()
		slow.stop()
		first.stop()
		first.shift(40 * day)
		late.shift(40 * day)
		slow.shift(10 * time.Second) // it continues from where it stopped, and takes a while to boot
		var booting sync.WaitGroup
		booting.Go(func() { slow.start() })
		first.start()
		booting.Wait()
		first.store("", 1)
		command("fresh")

		late.start().awaitHealth("node n3: its clock is 40 days behind")
		slow.shift(40 * day)
		first.awaitHealth("")
		mqtttest.Connect(t, first.node.MQTTAddr(), hello).Take("commands", "fresh")
		first.wantKept(1)
	})
}

func TestFoundedWithWrongClock(t *testing.T) {
	for name, offset := range map[string]time.Duration{"1970": to1970(), "ahead": 3000 * day} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, "")
			m.shift(offset)
			m.start().store("", 3)
			m.shift(0)
			m.awaitOwnTime()
			m.store("", 1)
			m.wantKept(4)
			m.wantPresent("the new message", m.stamps("")[3])
			m.invite("n2").start()
		})
	}
}

func TestNodeReturnsWithExpiredCertificate(t *testing.T) {
	t.Parallel()
	first := newMachine(t, "").start()
	spare := first.invite("n2")
	spare.cfg.NonVoter = true
	spare.start()
	first.shift(-200 * day)
	spare.shift(-200 * day)
	spare.awaitOwnTime()
	spare.stop()
	first.shift(0)
	spare.shift(0)
	spare.start().awaitOwnTime()
}

func TestPromotedStandbyHasLostMessages(t *testing.T) {
	t.Parallel()
	primary := startDatabase(t)
	standby := primary.Standby()
	m := newMachine(t, "postgres://poor@"+primary.Network().Addr+","+standby.Network().Addr+"/postgres").start()
	m.store("", 2)
	m.awaitHealth("")
	primary.Exec("alter system set synchronous_standby_names = ''", "select pg_reload_conf()")
	standby.Stop()
	m.store("", 3)
	primary.Stop()
	standby.Run()
	standby.Promote()

	const report = "imctl store acknowledge-loss"
	m.awaitHealth(report) // without a write
	m.store("", 1)
	m.stop()
	m.start().store("", 1)
	m.awaitHealth(report)
	wait.For(t, "the acknowledgement", func() error { return m.api.AcknowledgeStoreLoss(t.Context()) })
	m.store("", 1)
	m.awaitHealth("")
}
