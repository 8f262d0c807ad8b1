package replaytest

import (
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
)

func TestMessageThatTimesOutBetweenNodesIsAGap(t *testing.T) {
	for name, ack := range map[string]wire.AckMode{"none": wire.AckNone, "owner": wire.AckOwner} {
		t.Run(name, func(t *testing.T) {
			three(t, func(_ *testing.T, r *rig) {
				leader, recipients, sender := r.roles()
				ann, bob := r.app(r.config("ann", sender, false)), r.absentMember(recipients)
				cat, dan := r.app(r.config("cat", recipients, true, "room")), r.app(r.config("dan", leader, true, "room"))
				eve := r.app(r.config("eve", recipients, true, "other"))
				r.setPath(sender, recipients, simnet.Path{Loss: 1})
				_, _ = ann.SendTo(r.Ctx, room, []byte("lost"), client.WithAck(ack), client.WithTimeout(200*time.Millisecond))
				time.Sleep(stall)
				bob.returnTo(leader) // its fetch waits for the lane
				r.Net.Heal()
				bob.sees("gap")
				cat.sees("gap")
				dan.sees("lost")
				ann.say(client.ToGroup("other"), "only this")
				eve.sees("only this")
			}, testcluster.KeepLease)
		})
	}
}

func TestMessageThatANodeDropsIsAGap(t *testing.T) {
	for name, send := range map[string]func(*app){
		"overdue": func(ann *app) {
			_, _ = ann.SendTo(ann.r.Ctx, room, nil, client.WithAck(wire.AckNone), client.WithTimeout(100*time.Millisecond))
		},
		"no room": func(ann *app) {
			for range 40 {
				_, _ = ann.SendTo(ann.r.Ctx, room, make([]byte, 512<<10), client.WithAck(wire.AckNone), client.WithTimeout(time.Minute))
				time.Sleep(50 * time.Millisecond)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, r *rig) {
				ann, bob := r.app(r.config("ann", 1, false)), r.app(r.config("bob", 1, true, "room"))
				slow := &slowMember{proceed: make(chan struct{})}
				member := r.Nodes[1].Parts().Routed.NewMember(slow)
				defer member.End()
				member.Join(wire.Topic{Kind: wire.TopicGroup, Name: "room"}, func(*wire.Error) {})
				ann.post("first")
				send(ann)
				time.Sleep(time.Second)
				if name == "no room" { // the fan-out has yet to fill the client's queue
					defer close(slow.proceed)
				} else {
					close(slow.proceed)
				}
				time.Sleep(time.Second)
				if got := bob.seen(); !slices.Contains(got, "gap") {
					t.Errorf("the events are %q", got)
				}
			})
		})
	}
}

// The sender has moved, and a message over its former node comes after the next one.
func TestOvertakenMessageWithoutAckIsAGap(t *testing.T) {
	three(t, func(_ *testing.T, r *rig) {
		bob, ann := r.app(r.config("bob", 1, true, "room")), r.RawLogin(r.Nodes[0], "ann", 7, 1)
		ann.Want(wire.TypeWelcome)
		post := func(id uint64, text string) {
			ann.Write(&wire.Frame{Type: wire.TypeSend, Kind: wire.ToGroup, To: "room", ID: id, Payload: []byte(text)})
		}
		post(2, "two")
		time.Sleep(time.Second)
		ann = r.RawLogin(r.Nodes[2], "ann", 7, 2)
		ann.Want(wire.TypeWelcome)
		post(2, "two")
		bob.sees("two")
		ann = r.RawLogin(r.Nodes[0], "ann", 7, 3)
		ann.Want(wire.TypeWelcome)
		post(1, "one")
		bob.sees("gap")
	})
}
