package contracttest

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

func TestAttemptsExpire(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		id, other := wire.ClientID{Tenant: "t", ID: "order"}, wire.ClientID{Tenant: "t", ID: "order/packer"}
		reserve := func(id wire.ClientID, at store.At) store.Op {
			return (&store.Reservation{Holder: 1, Reserved: at}).Op(id)
		}
		expire := func(after time.Duration, wantKept bool) {
			t.Helper()
			expireAt(t, s, time.Now().Add(after))
			for _, id := range []wire.ClientID{id, other} {
				if work, err := store.ReadWork(askingOf(t, s), id); err != nil || (work.Holder != 0) != wantKept {
					t.Fatalf("after %v, %s has %+v, %v", after, id, work.Attempts, err)
				}
			}
		}
		appendOps(t, s, store.Op{Kind: store.Upgrade})
		appendOps(t, s, reserve(id, 1), reserve(id, 2), reserve(other, 2))
		expire(30*time.Minute, true)
		expire(3*time.Hour, false)
		if bytes := bytesOfTenant(t, s, id.Tenant); bytes != 0 {
			t.Errorf("%d bytes are left", bytes)
		}

		t.Log("the records stay while a message is unread")
		job := appendOps(t, s, store.Op{Kind: store.Send, Tenant: "t", From: "shop", To: to(id.ID), Sender: 1, ID: 1})[0]
		appendOps(t, s, reserve(id, job.At), reserve(other, job.At))
		expire(3*time.Hour, true)
		appendOps(t, s, store.Op{Kind: store.Read, Tenant: "t", From: id.ID, To: to("shop"), Seq: job.Seq})
		expire(25*time.Hour, false)
	})
}

func TestReserveReportsRemovedMessages(t *testing.T) {
	inEachStore(t, func(t *testing.T, s testStore) {
		appendOps(t, s, store.Op{Kind: store.Upgrade})
		appendOps(t, s, sampleJob(1), sampleJob(2), sampleJob(3))
		appendOps(t, s,
			store.Op{Kind: store.Forget, From: "shop", To: to(sampleID.ID), Seq: 1},
			store.Op{Kind: store.Cancel, From: "shop", To: to(sampleID.ID), Seq: 3})
		r := store.Reservation{Holder: 1, Reserved: 3}
		for seq := range store.Seq(3) {
			r.Messages = append(r.Messages, store.JobName{At: store.At(seq + 1), With: to("shop"), Seq: seq + 1})
		}
		for _, a := range appendOps(t, s, r.OpWithoutQueue(sampleID), r.Op(sampleID)) {
			if a.Seq != 0b101 {
				t.Errorf("the answer is %v with the bits %03b", a.Code, a.Seq)
			}
		}
	})
}
