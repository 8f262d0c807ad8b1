package replaytest

import (
	"fmt"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/simnet"
	"imroute/testdata/kit/wait"
)

var roomTopic = wire.Topic{Kind: wire.TopicGroup, Name: "room"}

// A slow path to the former node stretches the time in which a client has both a list and a session.
func TestResultsCountAMovingMemberOnce(t *testing.T) { countWhileMoving(t, 1, "a result") }

// A slow path to a next node lets it answer after the clients that the former node has named have arrived.
func TestListsCountAMovingMemberOnce(t *testing.T) {
	countWhileMoving(t, 2, "the list of members", "the list of groups")
}

// Bob has had the message at his former node when it reaches the next one, which has another member.
func TestSlowLaneDoesNotCountAMemberAgain(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, bob := r.app(r.config("ann", 0, false)), r.app(r.config("bob", 1, true, "room"))
		r.app(r.config("carol", 2, true, "room"))
		if r.Leader(r.Nodes...) != r.Nodes[1] { // the slow path must not hold up Bob's login
			_, err := r.Admin.TransferLeadership(r.Ctx, r.Nodes[1].Name())
			r.Must(err)
		}
		bob.pinned.Store(r.Nodes[2])
		time.Sleep(time.Second)
		r.setPath(0, 2, simnet.Path{Delay: 800 * time.Millisecond})
		results := make(chan client.Result)
		go func() { results <- ann.say(room, "x") }()
		wait.Until(t, "the message", func() bool { return len(bob.seen()) > 0 })
		bob.Cut()
		bob.Restore()
		wantResult(t, <-results, wire.Delivered, 2, 0)
		if at := bob.State().Node; at != r.Nodes[2].Name() {
			t.Errorf("Bob is at %q", at)
		}
	})
}

// countWhileMoving keeps asking the first node while the second one stops.
func countWhileMoving(t *testing.T, slow int, sources ...string) {
	const members = 12
	three(t, func(t *testing.T, r *rig) {
		for i := range members {
			r.member(r.config(fmt.Sprint("m", i), i%3, i%2 == 0, "room"))
		}
		ann := r.app(r.config("ann", 0, true))
		r.setPath(0, slow, simnet.Path{Delay: 10 * time.Millisecond})
		counts := map[string]func() int{
			"a result": func() int {
				result := ann.say(room, "x")
				return result.Count + result.Missed
			},
			"the list of members": func() int {
				page, _ := r.Nodes[0].Parts().GroupMembers(r.Ctx, roomTopic, admin.GroupQuery{Limit: 100})
				return max(len(page.Members), int(page.Count))
			},
			"the list of groups": func() (n int) {
				page, _ := r.Nodes[0].Parts().Groups(r.Ctx, admin.GroupQuery{Limit: 100})
				for _, group := range page.Groups {
					n += int(group.Members)
				}
				return n
			},
		}
		for _, what := range sources {
			count := counts[what]
			r.Until(what+" has all members", func() error {
				if n := count(); n != members {
					return fmt.Errorf("%d", n)
				}
				return nil
			})
			defer every(2*time.Millisecond, func() {
				if n := count(); n > members {
					t.Errorf("%s has %d of %d members", what, n, members)
				}
			})()
		}
		r.stepDown(1)
	})
}
