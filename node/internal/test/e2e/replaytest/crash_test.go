package replaytest

import (
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/testdata/kit/wait"
)

// crashUnder kills n2 while a client there cannot return, and returns when n1 has ended its incarnation.
func (r *rig) crashUnder(id string) *app {
	cfg := r.config(id, 1, false, "room")
	cfg.BackoffMax = 100 * time.Millisecond
	absent := r.app(cfg)
	absent.Deafen()
	r.Net.Unplug(r.Host("n2"))
	wait.Until(r.T, "the end of the incarnation", func() bool {
		_, live := r.Nodes[0].Parts().Table.Incarnation(r.Nodes[1].ID())
		return !live
	})
	return absent
}

func TestMessageToAUserWaitsForEachDevice(t *testing.T) {
	for _, ids := range [][2]string{{"bob/phone", "bob/web"}, {"bob/phone", "bob"}, {"bob", "bob/web"}} {
		t.Run(ids[1]+" returns", func(t *testing.T) {
			three(t, func(t *testing.T, r *rig) {
				ann, online := r.app(r.config("ann", 0, false)), r.app(r.config(ids[0], 2, false))
				absent := r.crashUnder(ids[1])
				_, err := ann.Send(r.Ctx, "bob", []byte("1"), client.WithAck(wire.AckNone))
				r.Must(err)
				time.AfterFunc(500*time.Millisecond, absent.Restore)
				wantResult(t, ann.say(client.ToUser("bob"), "2"), wire.Delivered, 2, 0)
				online.sees("1", "2")
				absent.sees("1", "2")
			})
		})
	}
}

func TestResultsCountClientsThatStayAway(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann := r.app(r.config("ann", 0, false, "room", "other"))
		r.app(r.config("bob/phone", 2, false))
		r.crashUnder("bob/web")
		wantResult(t, ann.say(room, ""), wire.Delivered, 1, 1)
		wantResult(t, ann.say(client.ToGroup("other"), ""), wire.Delivered, 1, 0)
		wantResult(t, ann.say(client.ToAll(), ""), wire.Delivered, 2, 1)
		wantResult(t, ann.say(client.ToPrefix("a"), ""), wire.Delivered, 1, 0)
		result := ann.say(client.ToUser("bob"), "")
		if wantResult(t, result, wire.Delivered, 1, 1); !slices.Equal(result.MissedIDs, []string{"bob/web"}) {
			t.Errorf("missed %q", result.MissedIDs)
		}
		time.Sleep(time.Second)
		wantResult(t, ann.say(client.ToUser("bob"), ""), wire.Delivered, 1, 0)
		wantResult(t, ann.say(room, ""), wire.Delivered, 1, 0)
	})
}
