package contracttest

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
	"imroute/testdata/kit/pgrig"
)

// fieldsSample has the rows and fields that mqttStateSample lacks. Package mqttstate checks that none is
// missing from both.
const fieldsSample = sample("../../../../testdata/formats/4/ledger-fields")

var freezeMQTTState = flag.Bool("freeze-ledger", false, "write the sample of the ledger's fields; only before its format is released")

var samplePins = []filter.Pin{{Share: filter.ShareID("share"), Node: 2, Incarnation: 3}}

// tellFieldsStory leaves the rows of fieldsSample.
func tellFieldsStory(t *testing.T, s testStore) {
	t.Helper()
	const distant = 1 << 50 // a time of expiry
	publish := func(m mqttmsg.Message) store.Op {
		m.From, m.QoS, m.Expires = "pub", 2, distant
		return command("pub", mqttstate.Command{Publish: &mqttstate.Publish{Message: m.Append(nil)}})
	}
	job := func(name string) store.Op { return publish(mqttmsg.Message{Topic: "job", Payload: []byte(name)}) }
	open := func(id string, epoch wire.Epoch, o mqttstate.Open) store.Op {
		o.Owner, o.Cluster, o.Expiry = mqttstate.Owner{Node: 1, Incarnation: 1}, 3, mqttstate.Never
		c := mqttstate.Command{Epoch: epoch, Open: &o}
		return store.CommandOf(mqttstate.Op{Client: wire.ClientID{Tenant: "t", ID: id}, Command: c.Encode()})
	}
	leave := func(id string, c mqttstate.Close) store.Op { return command(id, mqttstate.Command{Close: &c}) }
	direct := store.Op{Kind: store.Send, Tenant: "t", From: "ann", To: to("bob"), Sender: 1, ID: 1}
	direct.SetContent((&mqttmsg.Message{QoS: 2, Expires: distant, Properties: []byte("\x03\x00\x04json")}).Append(nil), []byte("direct"))
	state := mqttstate.Subscribe{Subscription: mqttstate.Subscription{Filter: "state", QoS: 1, NoLocal: true}}
	withoutRetained := command("bob", mqttstate.Command{Subscribe: &state})
	state.Retained = true
	whileFull := command("bob", mqttstate.Command{Subscribe: &state})
	whileFull.Seq = store.StoreFull
	pinned := command("pub", mqttstate.Command{Publish: &mqttstate.Publish{
		Message: (&mqttmsg.Message{Topic: "live", From: "pub", QoS: 2}).Append(nil), PacketID: 6, Pins: samplePins,
	}})
	refused := job("refused")
	refused.Sender, refused.ID, refused.Seq = 5, 1, store.StoreFull

	for _, ops := range [][]store.Op{
		{{Kind: store.Upgrade}},
		{direct, openOp("pub", &mqttstate.Will{Message: encoded("status", "later", false), Expiry: 9})},
		{publish(mqttmsg.Message{Topic: "state", Retain: true, Payload: []byte("on")}), pinned},
		// Bob gets an unread message, and no retained one.
		{openOp("bob", nil), subscribeOp("bob", "", "$u/bob"), withoutRetained, whileFull},
		// One member of a share hands its second job over, and another one ends with a part of its queue.
		{openOp("away", nil), subscribeOp("away", "g", "job"), openOp("ended", nil), subscribeOp("ended", "h", "job")},
		{openOp("small", nil), subscribeOp("small", "", "job"), open("small", 2, mqttstate.Open{QueueBytes: 1})},
		{job("1"), job("2"), job("3"), refused},
		{command("ended", mqttstate.Command{Ack: &mqttstate.Ack{Done: []uint64{1, 3}}})},
		{leave("away", mqttstate.Close{Expiry: mqttstate.Never, Sent: 1, Ack: mqttstate.Ack{Done: []uint64{3}}}), leave("ended", mqttstate.Close{Sent: 3})},
		{subscribeOp("bob", "g", "job"), command("away", mqttstate.Command{HandOver: &mqttstate.HandOver{Subscription: "$share/g/job"}})},
		{openOp("eve", &mqttstate.Will{Message: encoded("job", "will", false)}), leave("eve", mqttstate.Close{SendWill: true})},
	} {
		for i, a := range appendOps(t, s, ops...) {
			if a.Code != wire.OK && a.Code != wire.Stored && ops[i].Sender != refused.Sender {
				t.Fatalf("%+v is answered %+v", ops[i], a)
			}
		}
	}
}

// shapes names each kind of row of an MQTT state, with the fields that occur in it.
func shapes(t *testing.T, s withMQTTState) []string {
	t.Helper()
	found := map[string]bool{}
	err := s.ReadMQTTState(t.Context(), func(_ *mqttstate.State, rows mqttstate.Rows) error {
		all, err := rows.Scan([]mqttstate.Range{{From: []byte{0}, To: []byte{0xff}, Limit: 1000}})
		if err != nil {
			return err
		}
		for _, row := range all[0] {
			kind := string(row.Key[:1])
			if kind == "e" && len(row.Key) > 9 { // a part of a session
				kind += string(row.Key[9:10])
			}
			found[kind] = true
			list := make([]map[int]any, 1)
			if kind == "m" || wire.UnmarshalLong(row.Value, &list[0]) != nil && wire.UnmarshalLong(row.Value, &list) != nil {
				continue // it has no fields
			}
			for _, fields := range list {
				for n := range fields {
					found[fmt.Sprint(kind, ".", n)] = true
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return slices.Sorted(maps.Keys(found))
}

// checkFieldsStory compares a store with one that is told the story now, and goes on with it.
func checkFieldsStory(t *testing.T, s withMQTTState) {
	t.Helper()
	fresh := openGroup(t, t.TempDir())
	defer fresh.Close()
	tellFieldsStory(t, fresh)
	if got, want := shapes(t, s), shapes(t, fresh); !slices.Equal(got, want) {
		t.Errorf("the sample has\n%v, want\n%v", got, want)
	}
	const queue = " after 0: $u/bob=direct job=2 job=will; retained state=on; wills job=will;"
	if got := showMQTTState(t, s); !strings.Contains(got, queue) || got != showMQTTState(t, fresh) {
		t.Errorf("the sample has\n%s, want\n%s with%s", got, showMQTTState(t, fresh), queue)
	}
	err := s.ReadMQTTState(t.Context(), func(l *mqttstate.State, rows mqttstate.Rows) error {
		pins, err := l.Pins([]mqttstate.PinsQuestion{{Tenant: "t", ID: "pub", PacketID: 6}})
		if err != nil || !slices.Equal(pins[0], samplePins) {
			t.Errorf("the pins are %v: %v", pins, err)
		}
		f, err := l.Fetch(rows, []mqttstate.Cursor{{Tenant: "t", ID: "bob", Epoch: 1}})
		if err != nil {
			return err
		}
		m, err := f.Messages[f.Parts[0].Items[0].Message].Decode()
		if m == nil || m.QoS != 2 || !bytes.HasSuffix(m.Properties, []byte("json")) {
			t.Errorf("the direct message is %+v", m)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	appendOps(t, s, command("bob", mqttstate.Command{Discard: &mqttstate.Discard{Exact: true}}), openOp("bob", nil), subscribeOp("bob", "", "$u/bob"))
	if got := showMQTTState(t, s); !strings.Contains(got, "after 0:;") {
		t.Errorf("a new session gets old messages: %s", got)
	}
}

func TestFrozenMQTTStateFields(t *testing.T) {
	fieldsSample.inEachStore(t, checkFieldsStory)
}

// inEachStore opens a sample of the MQTT state.
func (s sample) inEachStore(t *testing.T, check func(*testing.T, withMQTTState)) {
	t.Run("embedded", func(t *testing.T) {
		g := openGroup(t, t.TempDir())
		defer g.Close()
		if err := g.RestoreBackup(t.Context(), bytes.NewReader(s.read(t, "conversations"))); err != nil {
			t.Fatal(err)
		}
		check(t, g)
	})
	t.Run("postgres", func(t *testing.T) {
		url := pgrig.Start(t).URL("imroute")
		conn, err := pgx.Connect(t.Context(), url)
		if err != nil {
			t.Fatal(err)
		}
		_, err = conn.Exec(t.Context(), string(s.read(t, "postgres.sql")))
		if err := errors.Join(err, conn.Close(t.Context())); err != nil {
			t.Fatal(err)
		}
		store := openPostgres(t, url)
		if err := store.Lead(t.Context(), math.MaxInt64); err != nil {
			t.Fatal(err)
		}
		check(t, store)
	})
}

// freeze writes a sample of the MQTT state.
func (s sample) freeze(t *testing.T, tell func(*testing.T, testStore)) {
	s.freezeEmbedded(t, tell)
	url := pgrig.Start(t).URL("imroute")
	tell(t, openPostgres(t, url))
	dump, err := exec.Command("pg_dump", "--inserts", "--no-owner", "--schema", "imroute", url).Output()
	if err != nil {
		t.Fatal(err)
	}
	s.write(t, "postgres.sql", regexp.MustCompile(`(?m)^\\.*\n`).ReplaceAll(dump, nil)) // without commands of psql
}

func (s sample) freezeEmbedded(t *testing.T, tell func(*testing.T, testStore)) {
	g := openGroup(t, t.TempDir())
	defer g.Close()
	tell(t, g)
	stream, _, err := g.Backup()
	if err != nil {
		t.Fatal(err)
	}
	backup, err := io.ReadAll(stream)
	if err := errors.Join(err, stream.Close()); err != nil {
		t.Fatal(err)
	}
	s.write(t, "conversations", backup)
}

func (s sample) write(t *testing.T, name string, content []byte) {
	if err := errors.Join(os.MkdirAll(string(s), 0o755), os.WriteFile(filepath.Join(string(s), name), content, 0o644)); err != nil {
		t.Fatal(err)
	}
}
