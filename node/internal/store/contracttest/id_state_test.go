package contracttest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/transport/handover"
)

// stateHolder writes the state of an id as its holder would.
type stateHolder struct {
	t       *testing.T
	s       testStore
	id      wire.ClientID
	version uint64
}

func askingOf(t testing.TB, s testStore) store.Asking {
	return func(q store.Query) (store.Reply, error) { return askStore(t, s, store.QuestionOf(q)), nil }
}

func loadState(t *testing.T, s testStore, id wire.ClientID) *stateHolder {
	return loadWith(t, s, id, store.FenceStateOp)
}

func loadWith(t *testing.T, s testStore, id wire.ClientID, load func(wire.ClientID) store.Op) *stateHolder {
	appendOps(t, s, load(id))
	state, _ := store.ReadIDState(askingOf(t, s), id)
	return &stateHolder{t, s, id, state.Version}
}

// op returns the next save, and assumes that it will succeed. receipt may be nil.
func (h *stateHolder) op(value string, receipt *store.Receipt) store.Op {
	saving := store.Saving{Version: h.version, Next: h.version + 1, Value: []byte(value), Receipt: receipt}
	if receipt != nil {
		saving.Reply = []byte("re " + value)
	}
	h.version++
	return saving.Op(h.id)
}

func (h *stateHolder) saves(want wire.Code, value string, receipt *store.Receipt) {
	h.t.Helper()
	if got := appendOps(h.t, h.s, h.op(value, receipt))[0].Code; got != want {
		h.t.Fatalf("saving %.20q: %v, want %v", value, got, want)
	}
	if want != wire.OK {
		h.version--
	}
}

func (h *stateHolder) has(want string) {
	h.t.Helper()
	state, _ := store.ReadIDState(askingOf(h.t, h.s), h.id)
	size, _ := store.IDStateSize(askingOf(h.t, h.s), h.id)
	if state == nil || string(state.Value) != want || size != len(want) {
		h.t.Fatalf("the state is %+v of %d bytes, want %q", state, size, want)
	}
}

func (h *stateHolder) replies(receipt *store.Receipt, want string) {
	h.t.Helper()
	if got, _ := store.ReadReceipt(askingOf(h.t, h.s), h.id, receipt); string(got.Value) != want || got.Done != (want != "") {
		h.t.Fatalf("the reply is %q (found: %t), want %q", got.Value, got.Done, want)
	}
}

func liveReceipt(counter, key uint64, at time.Time) *store.Receipt {
	return store.ReceiptOf(&handover.MessageName{ID: wire.MessageID{Instance: 7, Counter: counter}, Key: key, Suspect: true}, at)
}

func bytesOfTenant(t *testing.T, s testStore, tenant string) int64 {
	for _, u := range askStore(t, s, store.Question{Usage: true}).Usage {
		if u.Tenant == tenant {
			return u.Bytes
		}
	}
	return 0
}

// expireAt deletes what has expired by some time.
func expireAt(t *testing.T, s testStore, now time.Time) {
	var expiries store.Expiries
	for range 1000 {
		ops, _ := expiries.Look(askingOf(t, s), now)
		if len(ops) == 0 {
			return
		}
		appendOps(t, s, ops...)
	}
	t.Fatal("the expiry does not end")
}

func testIDState(t *testing.T, s testStore, tenant string, sender uint64, load func(wire.ClientID) store.Op) {
	id, now := wire.ClientID{Tenant: tenant, ID: "car/modem"}, time.Now()
	loadState := func(t *testing.T, s testStore, id wire.ClientID) *stateHolder { return loadWith(t, s, id, load) }
	appendOps(t, s, store.Op{Kind: store.Upgrade})

	t.Log("a load fences the former holder, also against a late repeat of its own load")
	formerLoad := load(id)
	appendOps(t, s, formerLoad)
	state, _ := store.ReadIDState(askingOf(t, s), id)
	former := &stateHolder{t, s, id, state.Version}
	loadState(t, s, id)
	former.saves(wire.Superseded, "stale", nil)
	appendOps(t, s, formerLoad)
	former.saves(wire.Superseded, "stale", nil)

	t.Log("a repeated op changes nothing, and a repeated message neither")
	h := loadState(t, s, id)
	first, second := h.op("1", liveReceipt(1, 0, now)), h.op("2", liveReceipt(2, 99, now))
	answers := appendOps(t, s, first, first, second, first)
	if got := fmt.Sprint(answers[0].Code, answers[1].Code, answers[2].Code, answers[3].Code); got != "ok ok ok superseded" {
		t.Fatalf("the answers are %s", got)
	}
	h.saves(wire.Gone, "again", liveReceipt(1, 0, now.Add(handover.RetryWindow)))
	h.saves(wire.Gone, "again", liveReceipt(3, 99, now.Add(handover.KeyWindow)))
	h.has("2")

	t.Log("a read tells whether the sender has later receipts")
	for counter, want := range map[uint64]bool{0: false, 2: true} {
		if got, _ := store.ReadReceipt(askingOf(t, s), id, liveReceipt(counter, 0, now)); got.Done || got.IsLatest != want {
			t.Fatalf("counter %d: %+v", counter, got)
		}
	}

	t.Log("receipts outlast their window, and then go in steps")
	var many []store.Op
	for i := range uint64(200) {
		many = append(many, h.op("2", liveReceipt(10+i, 0, now)))
	}
	appendOps(t, s, many...)
	expireAt(t, s, now.Add(handover.RetryWindow))
	h.replies(liveReceipt(1, 0, now), "re 1")
	expireAt(t, s, now.Add(2*handover.RetryWindow+time.Second))
	h.replies(liveReceipt(209, 0, now), "")
	h.replies(liveReceipt(4, 99, now), "re 2")
	h.has("2")

	t.Log("a quota refuses growth, and never a deletion")
	appendOps(t, s, store.QuotaSetting{Tenant: id.Tenant, Bytes: bytesOfTenant(t, s, id.Tenant) + 1}.Op())
	h.saves(wire.OK, "22", nil)
	h.saves(wire.Full, "222", nil)
	h.saves(wire.Full, "22", liveReceipt(5, 0, now))
	h = loadState(t, s, id)
	h.has("22")
	h.saves(wire.OK, "", nil)
	expireAt(t, s, now.Add(2*handover.KeyWindow+time.Second))
	if rows, _ := store.IDRowsOfUser(askingOf(t, s), wire.ClientID{Tenant: id.Tenant, ID: "car"}, 0); len(rows) > 0 || bytesOfTenant(t, s, id.Tenant) != 0 {
		t.Fatalf("%v are left, with %d bytes", rows, bytesOfTenant(t, s, id.Tenant))
	}
	h.saves(wire.Superseded, "without a row", nil)

	t.Log("the receipt of a stored message lasts as long as the message")
	appendOps(t, s, store.QuotaSetting{Tenant: id.Tenant}.Op())
	send := store.Op{Kind: store.Send, Tenant: id.Tenant, From: "shop", To: to("car"), Sender: sender, ID: 1}
	sent := appendOps(t, s, send)[0]
	stored := store.ReceiptOf(&handover.MessageName{Stored: wire.Ref{To: "shop", Seq: uint64(sent.Seq)}, At: uint64(sent.At)}, now)
	h = loadState(t, s, id)
	h.saves(wire.OK, "3", stored)
	expireAt(t, s, now.AddDate(1, 0, 0))
	h.saves(wire.Gone, "4", stored)
	h.replies(stored, "re 3")
	appendOps(t, s, store.Op{Kind: store.Forget, Tenant: id.Tenant, From: "shop", To: to("car"), Seq: sent.Seq})
	h.replies(stored, "")
	h.saves(wire.OK, "5", stored)
	h.replies(stored, "")
}

// A Txn reads only the beginning of a value, whose length has one, two or four bytes in its row.
func testStatesOfEachSize(t *testing.T, s testStore) {
	id, now := wire.ClientID{Tenant: "sizes", ID: "doc"}, time.Now()
	for i, size := range []int{1, 27, 28, 29, 223, 224, 1<<16 - 33, 1<<16 - 32, handover.MaxState - 3, 2} {
		value, receipt := strings.Repeat("v", size), liveReceipt(uint64(i+1), 0, now)
		former := loadState(t, s, id)
		former.saves(wire.OK, value, receipt)
		former.saves(wire.Gone, "again", receipt)
		if a := appendOps(t, s, store.FenceStateOp(id))[0]; int(a.Seq) != size {
			t.Errorf("a load reports %d bytes, want %d", a.Seq, size)
		}
		former.saves(wire.Superseded, "stale", nil)

		t.Log("a node that does not know the new feature level yet fences too, and keeps the value")
		former = loadState(t, s, id)
		appendOps(t, s, store.LoadStateOp(id), store.FenceStateOp(id), store.LoadStateOp(id))
		former.saves(wire.Superseded, "stale", nil)
		former.has(value)
	}
	expireAt(t, s, now.Add(time.Hour))
	appendOps(t, s, store.IDRowName{ID: id, Key: []byte("s")}.DropOp())
	if left := bytesOfTenant(t, s, id.Tenant); left != 0 {
		t.Errorf("%d bytes are left", left)
	}
}

func testListOfStates(t *testing.T, s testStore) {
	id := func(name string) wire.ClientID { return wire.ClientID{Tenant: "listed", ID: name} }
	want := func(prefix, names string) {
		t.Helper()
		var got []string
		ids := store.IDs{ID: id(prefix), IsPrefix: true}
		for _, one := range allPages(t, 1, func(p store.Paging) ([]store.StateSize, []byte, error) {
			return store.ListStates(askingOf(t, s), ids, p)
		}) {
			got = append(got, one.ID.ID)
		}
		if strings.Join(got, " ") != names {
			t.Errorf("%q: %q, want %s", prefix, got, names)
		}
	}
	for _, name := range []string{"a-1", "a-10", "a-2", "b-1"} {
		loadState(t, s, id(name)).saves(wire.OK, "x", nil)
	}
	loadState(t, s, id("a-empty"))
	loadWith(t, s, id("a-older"), store.LoadStateOp).saves(wire.OK, "x", nil)
	want("a-", "a-1 a-10 a-2")
	want("b-", "b-1")

	loadState(t, s, id("a-older"))
	loadState(t, s, id("a-1")).saves(wire.OK, "", nil)
	appendOps(t, s, store.IDRowName{ID: id("a-2"), Key: []byte("s")}.DropOp())
	want("", "a-10 a-older b-1")
}

func testSharedCommit(t *testing.T, s testStore, tenant string) {
	id, now := wire.ClientID{Tenant: tenant, ID: "counter"}, time.Now()
	appendOps(t, s, store.Op{Kind: store.Upgrade})
	h := loadState(t, s, id)
	commit := func(want wire.Code, value string, earlier ...*store.Receipt) {
		t.Helper()
		saving := store.Saving{Version: h.version, Next: h.version + 1, Value: []byte(value), Receipt: liveReceipt(100+h.version%1000, 0, now)}
		for _, r := range earlier {
			saving.Earlier = append(saving.Earlier, store.Answered{Receipt: r, Reply: []byte("earlier")})
		}
		if got := appendOps(t, s, saving.Op(id))[0].Code; got != want {
			t.Fatalf("committing %q: %v, want %v", value, got, want)
		}
		if want == wire.OK {
			h.version++
		}
	}
	unchecked := liveReceipt(1, 0, now)
	unchecked.IsNew = true
	commit(wire.OK, "first", unchecked, liveReceipt(2, 0, now))
	h.replies(liveReceipt(1, 0, now), "earlier")
	h.replies(liveReceipt(2, 0, now), "earlier")

	t.Log("one message that was committed before keeps all from being stored")
	commit(wire.Gone, "second", liveReceipt(3, 0, now), liveReceipt(1, 0, now))
	h.has("first")
	h.replies(liveReceipt(3, 0, now), "")

	t.Log("all receipts have counted for the quota")
	h.saves(wire.OK, "", nil)
	expireAt(t, s, now.Add(2*time.Hour))
	if left := bytesOfTenant(t, s, tenant); left != 0 {
		t.Errorf("%d bytes are left", left)
	}
}
