package restoretest

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

type cluster struct {
	*testcluster.Cluster
	t *testing.T
}

func start(t *testing.T, store string, changes ...func(*node.Config)) *cluster {
	return &cluster{testcluster.Start(t, 1, append(changes, func(cfg *node.Config) { cfg.Store = store })...), t}
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) lose() { testcluster.Stop(c.t, c.Nodes[0]) }

func (c *cluster) backup() []byte {
	stream, _, err := c.Admin.Backup(c.t.Context())
	c.check(err)
	defer stream.Close()
	backup, err := io.ReadAll(stream)
	c.check(err)
	return backup
}

func (c *cluster) restore(backup []byte, replace bool) error {
	return c.Admin.Restore(c.t.Context(), bytes.NewReader(backup), int64(len(backup)), replace)
}

func (c *cluster) say(tenant, room string) {
	wait.For(c.t, "a stored message", func() error {
		r, err := c.Admin.Send(c.t.Context(), admin.SendRequest{Tenant: tenant, Kind: "group", To: room, Payload: new("secret"), Keep: true})
		if err == nil && r.Seq == 0 {
			err = fmt.Errorf("%+v", r)
		}
		return err
	})
}

// open makes a room whose members read all its history.
func (c *cluster) open(tenant, room, access string) {
	c.say(tenant, room)
	_, err := c.Admin.SetGroup(c.t.Context(), room, admin.GroupChange{Tenant: tenant, Access: access, History: admin.HistoryAll})
	c.check(err)
}

// reads reports whether a user gets a message of a room, after asking to become a member.
func (c *cluster) reads(user wire.ClientID, room string) (read bool) {
	ctx := c.t.Context()
	wait.For(c.t, "an answer about "+room, func() error {
		device, err := client.Dial(ctx, client.Config{
			Addrs: []string{c.Nodes[0].Addrs().ClientTCP}, Tenant: user.Tenant, Client: user.ID, Timeout: wire.MaxTimeout,
		})
		if err != nil {
			return err
		}
		defer device.Close(context.Background())
		if err := device.JoinForGood(ctx, room); err != nil && !forbidden(err) {
			return err
		}
		messages, err := device.History(ctx, client.ToGroup(room), client.Page{})
		if read = len(messages) > 0; forbidden(err) {
			return nil
		}
		return err
	})
	return read
}

func forbidden(err error) bool {
	return err != nil && wire.ErrorOf(err, wire.Internal).Code == wire.Forbidden
}

// seat is a user in a room.
type seat struct {
	user wire.ClientID
	room string
}

var (
	tenants  = []string{"", "acme", "demo"}
	rooms    = []string{"r0", "r1", "r2", "r3"}
	users    = []string{"ann", "bob"}
	accesses = []string{admin.AccessMembers, admin.AccessMembers, admin.AccessOpen, admin.AccessDefault}
)

// story makes random rooms and rules.
type story struct {
	*cluster
	rng     *rand.Rand
	members map[seat]bool
	made    map[[2]string]bool // rooms that have a message, by tenant and name
}

func (s *story) pick(of []string) string { return of[s.rng.IntN(len(of))] }

func (s *story) steps(n int) {
	for range n {
		ctx, at := s.t.Context(), seat{wire.ClientID{Tenant: s.pick(tenants), ID: s.pick(users)}, s.pick(rooms)}
		switch s.rng.IntN(12) {
		case 0:
			s.check(s.Admin.SetGroupDefault(ctx, s.pick(append([]string{admin.EveryTenant}, tenants...)), s.pick(accesses)))
		case 1, 2, 3:
			s.check(s.Admin.AddMember(ctx, at.room, at.user))
			s.members[at] = true
		case 4:
			s.check(s.Admin.RemoveMember(ctx, at.room, at.user))
			s.members[at] = false
		default:
			s.open(at.user.Tenant, at.room, s.pick(accesses))
			s.made[[2]string{at.user.Tenant, at.room}] = true
		}
	}
}

// moment is what was true of each seat at some time.
type moment map[seat]struct{ private, member, made bool }

func (s *story) now() moment {
	m := moment{}
	for _, tenant := range tenants {
		for _, room := range rooms {
			settings, err := s.Admin.Group(s.t.Context(), tenant, room)
			s.check(err)
			for _, user := range users {
				at := seat{wire.ClientID{Tenant: tenant, ID: user}, room}
				facts := m[at]
				facts.private, facts.member, facts.made = settings.Access == admin.AccessMembers, s.members[at], s.made[[2]string{tenant, room}]
				m[at] = facts
			}
		}
	}
	return m
}

// comebacks are the ways from a lost cluster and its backup to a new one.
var comebacks = map[string]func(old *cluster, store string, backup []byte) *cluster{
	"restore": func(old *cluster, store string, backup []byte) *cluster {
		old.lose()
		c := start(old.t, store)
		c.check(c.restore(backup, false))
		if ready, _ := c.Admin.Ready(c.t.Context()); strings.Contains(strings.Join(ready.Reasons, ""), "not caught up") {
			c.t.Errorf("the restore has returned before the node: %v", ready.Reasons)
		}
		return c
	},
	"restore at the founding": func(old *cluster, store string, backup []byte) *cluster {
		old.lose()
		return start(old.t, store, from(backup))
	},
	"replace": func(old *cluster, store string, backup []byte) *cluster {
		old.lose()
		c := start(old.t, store)
		c.say("", "early")
		c.check(c.restore(backup, true))
		return c
	},
	"replace in the same cluster": func(old *cluster, _ string, backup []byte) *cluster {
		old.check(old.restore(backup, true))
		return old
	},
}

// TestRestoreOpensNoRoom makes random rooms and rules, and a backup at a random moment. After the restore, nobody
// reads a room that was closed to them in the state of the store: that of the backup, or with a database that of
// the loss. And nobody is locked out who could read at both times.
func TestRestoreOpensNoRoom(t *testing.T) {
	for _, kind := range []string{"embedded", "postgres"} {
		t.Run(kind, func(t *testing.T) {
			store, wipe := "", func() {}
			if kind == "postgres" {
				db := pgrig.Start(t)
				store, wipe = db.URL("imroute"), func() { db.Exec("drop schema if exists imroute cascade") }
			}
			for name, comeBack := range comebacks {
				t.Run(name, func(t *testing.T) {
					wipe()
					const steps = 40
					rng := rand.New(rand.NewPCG(seed.Of(t), uint64(len(t.Name()))))
					s := &story{start(t, store), rng, map[seat]bool{}, map[[2]string]bool{}}
					s.say("", "first") // founds the store
					before := rng.IntN(steps)
					s.steps(before)
					atBackup, backup := s.now(), s.backup()
					s.steps(steps - before)
					atLoss, stored := s.now(), atBackup
					if store != "" {
						stored = atLoss
					}
					c := comeBack(s.cluster, store, backup)
					for at, was := range stored {
						closed := was.private && !was.member
						entitled := was.made && (was.member || !atBackup[at].private && !atLoss[at].private)
						if read := c.reads(at.user, at.room); closed && read || entitled && !read {
							t.Errorf("%v reads %s: %t. At the backup: %+v; at the loss: %+v", at.user, at.room, read, atBackup[at], atLoss[at])
						}
					}
				})
			}
		})
	}
}

var mallory = wire.ClientID{ID: "mallory"}

// TestDatabaseKeepsItsRoomsPrivate: clients return before the restore.
func TestDatabaseKeepsItsRoomsPrivate(t *testing.T) {
	store := pgrig.Start(t).URL("imroute")
	old := start(t, store)
	old.open("", "lobby", admin.AccessDefault)
	backup := old.backup()
	old.open("", "ticket", admin.AccessMembers)
	old.check(old.Admin.SetMuted(t.Context(), "", "lobby", mallory.ID, true))
	old.lose()
	for range 2 { // the first new cluster must not lose the record
		c := start(t, store)
		if c.reads(mallory, "ticket") || !c.reads(mallory, "lobby") {
			t.Fatal("the new cluster has other private rooms than the former one")
		}
		c.lose()
	}
	c := start(t, store)
	c.say("", "lobby")
	c.check(c.restore(backup, false))
	if lobby, err := c.Admin.Group(t.Context(), "", "lobby"); err != nil || len(lobby.Muted) != 1 || c.reads(mallory, "ticket") {
		t.Errorf("after the restore, the ticket is open or the mute is gone: %+v, %v", lobby, err)
	}
}

// atLevel changes the feature level in a backup that has only a head.
func atLevel(t *testing.T, backup []byte, level uint32) []byte {
	t.Helper()
	const beforeLength, beforeHead, levelKey = 10, 18, 3
	var fields map[int]any
	if err := cbor.Unmarshal(backup[beforeHead:], &fields); err != nil {
		t.Fatal(err)
	}
	fields[levelKey] = level
	head, err := cbor.Marshal(fields)
	if err != nil {
		t.Fatal(err)
	}
	out := binary.BigEndian.AppendUint32(slices.Clone(backup[:beforeLength]), uint32(len(head)))
	out = binary.BigEndian.AppendUint32(out, crc32.Checksum(head, crc32.MakeTable(crc32.Castagnoli)))
	return append(out, head...)
}

// TestDatabaseWithoutRecord: release 0.5.0 has written the database and the backup.
func TestDatabaseWithoutRecord(t *testing.T) {
	db := pgrig.Start(t)
	store, ann := db.URL("imroute"), wire.ClientID{ID: "ann"}
	old := start(t, store)
	old.open("", "lobby", admin.AccessDefault)
	db.Exec("update imroute.change set time = time - interval '1 hour'")
	_, err := old.Admin.SetGroup(t.Context(), "announced", admin.GroupChange{Access: admin.AccessOpen})
	old.check(err)
	backup := atLevel(t, old.backup(), raftfsm.DeliveryFeatureLevel)
	old.say("", "lobby")
	old.open("", "announced", admin.AccessOpen)
	old.open("", "ticket", admin.AccessMembers)
	old.check(old.Admin.AddMember(t.Context(), "ticket", ann))
	old.open("acme", "a/b:c", admin.AccessMembers)
	old.lose()
	db.Exec("delete from imroute.note where conversation = '' and key >= 'G' and key < 'H'",
		// More conversations than one query reads come before the tenant's.
		`insert into imroute.change (at, conversation, place, kind, author, seq, sender, id, time)
			select n, 'a/x/y' || n, 0, 3, 'a/x', 0, 0, 0, now() from generate_series(1, 600) as n`)

	c := start(t, store, from(backup))
	for at, want := range map[seat]bool{
		{mallory, "lobby"}: true, {mallory, "announced"}: true, {mallory, "ticket"}: false, {ann, "ticket"}: true,
		{wire.ClientID{Tenant: "acme", ID: "mallory"}, "a/b:c"}: false,
	} {
		if read := c.reads(at.user, at.room); read != want {
			t.Errorf("%v reads %s: %t", at.user, at.room, read)
		}
	}
}

// TestRuleThatMissedTheDatabase: a room is closed while the database is away.
func TestRuleThatMissedTheDatabase(t *testing.T) {
	db := pgrig.Start(t)
	old := start(t, db.URL("imroute"))
	old.open("", "ticket", admin.AccessOpen)
	db.Stop()
	_, err := old.Admin.SetGroup(t.Context(), "ticket", admin.GroupChange{Access: admin.AccessMembers})
	old.check(err)
	db.Run()
	old.say("", "ticket")
	old.lose()
	if start(t, db.URL("imroute")).reads(mallory, "ticket") {
		t.Error("the database has a message without the rule that was in force")
	}
}

func TestDamagedBackupClosesNoRoom(t *testing.T) {
	c := start(t, "")
	c.open("", "lobby", admin.AccessMembers)
	backup := c.backup()
	c.open("", "lobby", admin.AccessOpen)
	backup[len(backup)-20] ^= 1
	if err := c.restore(backup, true); err == nil || !c.reads(mallory, "lobby") {
		t.Errorf("the restore has closed the room, or has succeeded: %v", err)
	}
}

// TestMistakenStoreMakesNoBackup: the backup would lack the messages.
func TestMistakenStoreMakesNoBackup(t *testing.T) {
	store, data := pgrig.Start(t).URL("imroute"), t.TempDir()
	sameFolder := func(cfg *node.Config) { cfg.Data = data }
	c := start(t, "", sameFolder)
	c.say("", "lobby")
	c.lose()
	_, _, err := start(t, store, sameFolder).Admin.Backup(t.Context())
	if err == nil || !strings.Contains(err.Error(), "without --store") {
		t.Errorf("got %v", err)
	}
}
