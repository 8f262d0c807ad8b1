package persist

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store/mqttstate"
	"imroute/node/internal/store/writerconn"
)

// A session has one Ack on its way, so the next PUBREL would wait as long as the writer holds that.
func TestOnlyAcksOfQoS1CanWait(t *testing.T) {
	inWorld(t, func(w *world) {
		c := w.subscriber("a", "t")
		canWait := make(chan bool, 1)
		w.publishAll(&Publisher{}, text("t", 1, "a"), text("t", 2, "b"))
		w.want("got", c.news(), "[1=a 2=b]")
		w.change(func() {
			w.fate = func(command *mqttstate.Command) fate {
				if command.Ack != nil {
					canWait <- mqttstate.CanWait(command.Encode())
				}
				return arrives
			}
		})
		c.Acked(1)
		w.want("after PUBACK", <-canWait, true)
		c.Acked(2)
		w.want("after PUBCOMP", <-canWait, false)
	})
}

func TestReturningSessionsLeaveCleanLoginsATurn(t *testing.T) {
	inWorld(t, func(w *world) {
		st := w.nodes[1]
		behindBatch := func(ctx context.Context, to wire.NodeID, q, r any) error {
			if head := q.(*question).Head; head != nil && head.ID != "clean" {
				<-ctx.Done()
				return ctx.Err()
			}
			return st.call(ctx, to, q, r)
		}
		st.reads, st.opens = writerconn.NewReader(st.answerer, behindBatch), writerconn.NewReader(st.answerer, behindBatch)
		w.founded.Store(true)
		for i := range 200 {
			device := wire.ClientID{ID: fmt.Sprint("device", i)}
			st.Preview(device)
			w.group.Go(func() { _, _ = st.Open(w.t.Context(), device, 1, Options{Expiry: Never}, nil) })
		}
		synctest.Wait()
		began := time.Now()
		w.connect(1, "clean", Options{CleanStart: true})
		w.want("a clean login takes one round trip", time.Since(began), 2*time.Millisecond)
	})
}
