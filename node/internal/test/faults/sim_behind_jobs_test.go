package faults

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/transport/handover"
)

func TestTimeoutNamesStoredJobs(t *testing.T) {
	withPrograms(t, func(t *testing.T, r *programRig) {
		ctx, finishJobs := context.WithCancel(r.ctx)
		defer finishJobs()
		began := make(chan struct{}, 1)
		handler := hold.Handler{Sync: &hold.Sync{}, Message: func(m client.Message) {
			if _, isRequest := m.Deadline(); !isRequest && ctx.Err() == nil {
				began <- struct{}{}
				<-ctx.Done()
			}
		}}
		store := func(id string, jobs, size int) {
			for range jobs {
				_, err := r.node(2).Send(r.ctx, id, make([]byte, size), client.Keep())
				r.ok(err)
			}
		}
		r.hold(r.node(1), "idle", handler)
		r.hold(r.node(1), "busy", handler)
		store("busy", 2, 1)
		<-began
		store("catching-up", 60, 500_000) // more than the holder's inbox and its session take
		r.hold(r.node(1), "catching-up", handler)
		<-began

		for name, call := range r.callsThatTimeOut() {
			for _, id := range []string{"idle", "busy", "catching-up"} {
				err := call(id)
				code := wire.ErrorOf(err, wire.OK).Code
				if code != wire.Timeout && (code != wire.Unavailable || id != "catching-up") {
					t.Errorf("%s to %s: %v, want a time-out", name, id, err)
				}
				if says := strings.Contains(fmt.Sprint(err), handover.TextBehindJobs); says != (id != "idle") {
					t.Errorf("%s to %s: %v", name, id, err)
				}
			}
		}
	})
}

// callsThatTimeOut returns the ways to make a request with a second for its answer, by name.
func (r *programRig) callsThatTimeOut() map[string]func(id string) error {
	calls := map[string]func(string) error{}
	person := r.c.Dial(r.t, "ann", r.c.Nodes[0])
	r.t.Cleanup(func() { _ = person.Close(r.ctx) })
	calls["a client"] = func(id string) error {
		_, err := person.Request(r.ctx, client.ToClient(id), nil, client.WithTimeout(time.Second))
		return err
	}
	calls["HTTP"] = func(id string) error {
		result, err := r.c.Nodes[0].admin.Request(r.ctx, admin.Request{To: id, Payload: new(""), TimeoutMS: 1000})
		if err != nil {
			return err
		}
		_, err = result.Bytes()
		return err
	}
	for name, from := range map[string]hold.IDs{"the holder's node": r.node(1), "another node": r.node(0), "a guest": r.guest(2)} {
		calls[name+" with a time-out"] = func(id string) error {
			_, err := from.Request(r.ctx, client.ToClient(id), nil, client.WithTimeout(time.Second))
			return err
		}
		calls[name+" with a deadline"] = func(id string) error {
			ctx, cancel := context.WithTimeout(r.ctx, time.Second)
			defer cancel()
			_, err := from.Request(ctx, client.ToClient(id), nil)
			return err
		}
	}
	return calls
}
