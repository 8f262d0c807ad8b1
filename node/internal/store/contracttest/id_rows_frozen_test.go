package contracttest

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/transport/handover"
)

// idRowsSample has rows of format 10. The id job-1 has a state with three receipts, a message that is set aside, one that is
// to be tried again, and a scheduled one.
const idRowsSample = sample("../../../../testdata/formats/10/id-rows")

const sampleTrace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

var (
	sampleID   = wire.ClientID{ID: "job-1"}
	sampleTime = time.Date(2027, time.January, 9, 12, 0, 0, 0, time.UTC)
)

func sampleReceipts() (live, keyed, stored *store.Receipt) {
	return liveReceipt(1, 0, sampleTime), liveReceipt(2, 99, sampleTime),
		store.ReceiptOf(&handover.MessageName{Stored: wire.Ref{To: "shop", Seq: 1}, At: 1}, sampleTime)
}

func sampleJob(number uint64) store.Op {
	return store.Op{Kind: store.Send, From: "shop", To: to(sampleID.ID), Sender: 1, ID: number, Payload: []byte("job"), Trace: sampleTrace}
}

func sampleFailure(number uint64) store.SetAsideMessage {
	return store.SetAsideMessage{At: store.At(number), Attempts: 10, Error: "no stock", With: to("shop"), Seq: store.Seq(number)}
}

func sampleSchedule(kind store.Kind, number uint64) store.Op {
	scheduling := &store.Scheduling{Key: "alarm", Due: sampleTime.UnixMilli(), Call: wire.Stamp{Caller: 1, Number: number}}
	return store.Op{Kind: kind, From: "shop", To: to(sampleID.ID), Sender: 2, ID: 1, Payload: []byte("wake up"), Scheduling: scheduling}
}

var sampleAttempts = store.Attempts{Holder: 5, Reserved: 4, Begun: 4, Failures: []store.Failed{{At: 4, Attempts: 2, Error: "busy", Until: 7}}}

func tellIDRows(t *testing.T, s testStore) {
	appendOps(t, s, store.Op{Kind: store.Upgrade})
	appendOps(t, s, sampleJob(1), sampleJob(2), sampleJob(3), sampleJob(4))
	h := loadWith(t, s, sampleID, store.LoadStateOp)
	live, keyed, stored := sampleReceipts()
	for _, op := range []store.Op{
		h.op("1", live), h.op("2", keyed), h.op("3", stored),
		sampleFailure(2).Op(store.SetAside, sampleID), sampleFailure(3).Op(store.SetAside, sampleID), sampleFailure(3).Op(store.Retry, sampleID),
		(&store.Reservation{Attempts: sampleAttempts}).OpWithoutQueue(sampleID),
		store.WakeList("job-").Op(sampleID.ID, true), store.WakeList("job-").PositionOp(4),
		sampleSchedule(store.Schedule, 1),
	} {
		if a := appendOps(t, s, op)[0]; a.Code != wire.OK && a.Code != wire.Stored {
			t.Fatalf("kind %d is answered %v", op.Kind, a.Code)
		}
	}
}

func checkIDRows(t *testing.T, s withMQTTState) {
	ask := askingOf(t, s)
	want := func(what string, got, want any) {
		t.Helper()
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", what, diff)
		}
	}
	h := loadState(t, s, sampleID)
	live, keyed, stored := sampleReceipts()
	h.has("3")
	h.replies(live, "re 1")
	h.replies(keyed, "re 2")
	h.replies(stored, "re 3")
	expireAt(t, s, sampleTime.Add(time.Hour))
	h.replies(live, "")
	h.saves(wire.Gone, "4", keyed)

	work, _ := store.ReadWork(ask, sampleID)
	want("the attempts", work.Attempts, sampleAttempts)
	var failures []string
	for _, j := range setAsideOf(t, ask, sampleID) {
		failures = append(failures, fmt.Sprint(j.With.Name, " ", j.Seq, " ", j.Failure.Attempts, " ", j.Failure.Error))
	}
	for _, m := range work.Retries {
		failures = append(failures, fmt.Sprint(m.With.Name, " ", m.Seq, " ", m.Attempts, " ", m.Error))
	}
	want("the messages that are set aside or retried", failures, []string{"shop 2 10 no stock", "shop 3 10 no stock"})
	position, _ := store.WakeList("job-").Position(ask)
	listed, _ := store.ReadIndex(ask, store.WakeList("job-").Keys(), 0)
	want("the list for waking", fmt.Sprint(position, len(listed)), "4 1")

	due, _ := new(store.ScheduleScan).Look(ask, sampleTime.Add(time.Second), time.Second)
	appendOps(t, s, due.Messages...)
	var messages []string
	for _, c := range askStore(t, s, store.Question{User: sampleID.ID, With: to("shop"), After: 3, Limit: 9}).Changes {
		messages = append(messages, string(c.Payload)+" "+c.Trace)
	}
	want("the last messages", messages, []string{"job " + sampleTrace, "wake up "})
}

func TestFrozenIDRows(t *testing.T) {
	if *freezeMQTTState {
		idRowsSample.freeze(t, tellIDRows)
	}
	idRowsSample.inEachStore(t, checkIDRows)
}

// TestFrozenOpsOfIDRows has each kind of format 10 as the log does, which a later release must be able to apply.
func TestFrozenOpsOfIDRows(t *testing.T) {
	h := &stateHolder{id: sampleID, version: 1}
	live, keyed, stored := sampleReceipts()
	load, expire := store.LoadStateOp(sampleID), store.OpOfID(store.ExpireIDRows, sampleID)
	load.ID = 3
	reservation := store.Reservation{Attempts: sampleAttempts, Former: 4, Messages: []store.JobName{{With: to("shop"), Seq: 4}}}
	ops := []store.Op{
		sampleJob(1), load, h.op("1", live), h.op("2", keyed), h.op("3", stored), h.op("", nil), expire,
		store.IDRowName{ID: sampleID, Key: []byte("s")}.DropOp(),
		reservation.OpWithoutQueue(sampleID), store.WakeList("job-").Op(sampleID.ID, true),
		{Kind: store.Cancel, From: "shop", To: to(sampleID.ID), Seq: 4},
		sampleSchedule(store.Schedule, 1), sampleSchedule(store.Unschedule, 2), sampleSchedule(store.Send, 1),
		store.DropOf(new(sampleSchedule(store.Send, 1))), store.OpOfID(store.ForgetSchedules, sampleID),
	}
	for _, kind := range []store.Kind{store.SetAside, store.Retry, store.Discard, store.Retried} {
		ops = append(ops, sampleFailure(2).Op(kind, sampleID))
	}
	var lines bytes.Buffer
	for _, op := range ops {
		fmt.Fprintln(&lines, hex.EncodeToString(store.AppendChange(nil, &store.Change{Op: op})))
	}
	if *freezeMQTTState {
		idRowsSample.write(t, "ops.txt", lines.Bytes())
	}
	if diff := cmp.Diff(strings.Fields(string(idRowsSample.read(t, "ops.txt"))), strings.Fields(lines.String())); diff != "" {
		t.Errorf("(-frozen +now):\n%s", diff)
	}
	for kind := range store.Kind(math.MaxUint8) {
		if store.TraitsOf(kind).Format == store.Format10 && !slices.ContainsFunc(ops, func(o store.Op) bool { return o.Kind == kind }) {
			t.Errorf("the sample lacks kind %d", kind)
		}
	}
}
