package replaytest

import (
	"fmt"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/test/kit/simnet"
)

var roomTopic = wire.Topic{Kind: wire.TopicGroup, Name: "room"}

// A slow path to the former node stretches the time in which a client has both a list and a session.
func TestResultsCountAMovingMemberOnce(t *testing.T) { countWhileMoving(t, 1, "a result") }

// A slow path to a next node lets it answer after the clients that the former node has named have arrived.
func TestListsCountAMovingMemberOnce(t *testing.T) {
	countWhileMoving(t, 2, "the list of members", "the list of groups")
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
