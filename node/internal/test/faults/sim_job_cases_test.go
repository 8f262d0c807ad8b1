package faults

import (
	"context"
	"fmt"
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
