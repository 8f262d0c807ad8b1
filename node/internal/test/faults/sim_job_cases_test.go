package faults

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"imroute/node/client"
	"imroute/node/hold"
)

// A guest reports the end of a job over a connection, so its frames are validated.
func TestGuestSetsJobAside(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		r.ok(r.guest(1).Declare(r.ctx, simpleKind(hold.Handler{Message: func(m client.Message) {
			m.Refuse(client.Permanent(errOnPurpose))
		}})))
		_, err := r.node(0).Send(r.ctx, "room-1", nil, client.KeepOnce("job"))
		r.ok(err)
		r.c.Await(t, "the job's end", startWait, func(ctx context.Context) error {
			status, err := r.node(0).MessageStatus(ctx, "room-1", "job")
			if err == nil && (status.State != client.MessageFailed || status.Attempts != 1) {
				err = fmt.Errorf("its status is %+v", status)
			}
			return err
		})
	})
}

// The holder's node has no interest in an id's jobs before it opens the id, so its position in the store lags.
func TestJobsDuringOpeningKeepTheirOrder(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		var mu sync.Mutex
		handled := map[string][]byte{}
		kind := hold.Kind{Pattern: "room-*", Open: func(_ context.Context, h *hold.Held) (hold.Handler, error) {
			return hold.Handler{Message: func(m client.Message) {
				mu.Lock()
				defer mu.Unlock()
				handled[h.ID().ID] = append(handled[h.ID().ID], m.Payload...)
			}}, nil
		}}
		for i := range r.nodes {
			r.ok(r.node(i).Declare(r.ctx, kind))
		}
		jobs := []byte("abcdefgh")
		for room := range 20 {
			id := fmt.Sprint("room-", room)
			for _, job := range jobs {
				_, err := r.node(room%3).Send(r.ctx, id, []byte{job}, client.Keep())
				r.ok(err)
			}
			r.c.Await(t, "the jobs of "+id, startWait, func(context.Context) error {
				mu.Lock()
				defer mu.Unlock()
				if !slices.Equal(handled[id], jobs) {
					return fmt.Errorf("it has done %q", handled[id])
				}
				return nil
			})
		}
	})
}
