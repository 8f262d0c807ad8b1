package replaytest

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/livecheck"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

func (r *rig) stepDown(i int) {
	r.Nodes[i].StepDown(r.Ctx)
	r.Stop(r.Nodes[i])
}

func TestMoveLosesNothing(t *testing.T) {
	must := func(r *rig) func(any, error) { return func(_ any, err error) { r.Must(err) } }
	for name, move := range map[string]func(*rig){
		"drain":     func(r *rig) { must(r)(r.Admin.Drain(r.Ctx, "n2", false)) },
		"leave":     func(r *rig) { must(r)(r.Admin.Leave(r.Ctx, "n2")) },
		"rebalance": func(r *rig) { must(r)(r.Admin.Rebalance(r.Ctx, 100)) },
		"step down": func(r *rig) { r.stepDown(1) },
		"slow lane to the former node": func(r *rig) {
			r.Net.Set(r.Host("n3"), r.Host("n2"), simnet.Path{Delay: 200 * time.Millisecond})
			r.stepDown(1)
		},
		"slow lane to the next node": func(r *rig) {
			r.Net.Set(r.Host("n3"), r.Host("n1"), simnet.Path{Delay: 200 * time.Millisecond})
			r.stepDown(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, r *rig) {
				groups := []string{"room"} // sorted last, so it is joined after the login
				for i := range wire.MaxLoginGroups {
					groups = append(groups, fmt.Sprint("a", i))
				}
				wide := []client.Address{client.ToAll(), client.ToOthers(), client.ToPrefix("m")}
				var members []*livecheck.Member
				for i := range 12 {
					cfg := r.config(fmt.Sprint("m", i), 1, i%2 == 0, groups...)
					if i%3 == 2 {
						cfg.Sync = &client.Sync{}
					}
					members = append(members, r.member(cfg, wide...))
				}
				ann := r.app(r.config("m-ann", 2, false, "room"))
				r.app(r.config("m-bob", 2, false))
				ann.store("first", client.ToGroup("elsewhere"))
				turn := 0
				stop := every(5*time.Millisecond, func() {
					turn++
					r.record.Send(ann.Client, append(wide, room)[turn%4], wire.AckMode(turn%3))
					r.record.Send(ann.Client, client.ToGroup("a0"), wire.AckNone)
					r.record.Send(members[0].Client, room, wire.AckOwner)
					if turn%4 == 0 {
						r.record.Store(ann.Client, room)
					}
				})
				defer stop()
				move(r)
				wait.Until(t, "clients to move", func() bool { return r.Nodes[1].Parts().Gateway.Count() <= 6 })
				time.Sleep(time.Second)
				stop()
				if totals := r.complete(); totals.Pause >= time.Second && name[:4] != "slow" {
					t.Errorf("%+v", totals)
				}
			})
		})
	}
}

func TestRollingRestartUnderBusyRooms(t *testing.T) {
	clients, rooms := 2000, 100
	if !tier.RunsCI() {
		clients, rooms = 100, 5
	}
	three(t, func(t *testing.T, r *rig) {
		var members []*livecheck.Member
		for i := range clients {
			members = append(members, r.member(r.config(fmt.Sprint("m", i), i%3, i/rooms%2 == 0, fmt.Sprint("room", i%rooms))))
		}
		stop := every(100*time.Millisecond, func() {
			for i, m := range members[:rooms] {
				r.record.Send(m.Client, client.ToGroup(fmt.Sprint("room", i)), wire.AckOwner)
			}
		})
		defer stop()
		for i, n := range r.Nodes {
			cfg := r.Config(n.Name())
			cfg.Mesh.Bind, cfg.ClientTCP.Bind = n.Addrs().Mesh, n.Addrs().ClientTCP
			r.stepDown(i)
			r.Nodes[i] = r.StartNode(cfg)
		}
		stop()
		totals := r.complete()
		if t.Logf("%+v", totals); totals.Returns < clients/2 {
			t.Error("not all clients have moved")
		}
	})
}

func TestSuccessorOfAProgramGetsItsGroups(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, program := r.app(r.config("ann", 0, false, "room")), &app{r: r}
		handler := hold.Handler{Groups: []string{"room"}, Message: func(m client.Message) { program.add(string(m.Payload)) }}
		held, err := r.Nodes[1].Hold(r.Ctx, "bot", handler)
		r.Must(err)
		var sent []string
		stop := every(5*time.Millisecond, func() {
			sent = append(sent, strconv.Itoa(len(sent)))
			ann.say(room, sent[len(sent)-1])
		})
		defer stop()
		go r.Nodes[1].StepDown(r.Ctx)
		<-held.Lost()
		time.Sleep(500 * time.Millisecond)
		_, err = r.Nodes[2].Hold(r.Ctx, "bot", handler)
		r.Must(err)
		time.Sleep(500 * time.Millisecond)
		stop()
		program.sees(sent...)
	})
}

func TestSilentNodeCostsNoReplay(t *testing.T) {
	three(t, func(_ *testing.T, r *rig) {
		cfg := r.config("bob", 1, false, "room")
		cfg.BackoffMax = 100 * time.Millisecond
		cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == r.Nodes[2].Addrs().ClientTCP {
				return nil, net.ErrClosed
			}
			return r.DialContext(ctx, network, addr)
		}
		ann, bob := r.app(r.config("ann", 0, false)), r.app(cfg)
		bob.Deafen()
		_, err := r.Admin.Drain(r.Ctx, "n2", false)
		r.Must(err)
		time.Sleep(time.Second)
		bob.leave()
		time.Sleep(5 * time.Second)
		r.Net.Isolate(r.Host("n3"))
		ann.say(room, "hello")
		bob.sees("hello")
	}, testcluster.KeepLease)
}

func TestMemberThatHangsUpInADrainIsMissedUntilItsListEnds(t *testing.T) {
	for name, returns := range map[string]bool{"returns": true, "stays away": false} {
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, r *rig) {
				ann, bob := r.app(r.config("ann", 0, false)), r.drainedMember(1)
				r.Must(bob.Conn.Close())
				time.Sleep(30 * time.Second)
				addresses := []client.Address{room, client.ToPrefix("bo"), client.ToOthers()}
				for _, to := range addresses {
					wantResult(t, ann.say(to, "late"), wire.Timeout, 0, 1)
				}
				if returns {
					bob = r.rawMember(0, 2)
					for range addresses {
						bob.Want(wire.TypeDeliver)
					}
					return
				}
				time.Sleep(11 * time.Second)
				for _, to := range addresses {
					wantResult(t, ann.say(to, "too late"), wire.Offline, 0, 0)
				}
			})
		})
	}
}

// A load balancer cuts the connection before the node is told to stop, and the client needs some attempts to return.
func TestStopWaitsForAClientThatWasCutOff(t *testing.T) {
	for _, beforeStop := range []time.Duration{0, 5 * time.Second} {
		t.Run(beforeStop.String(), func(t *testing.T) {
			three(t, func(_ *testing.T, r *rig) {
				cfg := r.config("bob", 1, true, "room")
				cfg.BackoffMax = 100 * time.Millisecond
				ann, bob := r.app(r.config("ann", 0, false)), r.app(cfg)
				bob.Cut()
				time.Sleep(beforeStop)
				var stopping sync.WaitGroup
				defer stopping.Wait()
				stopping.Go(func() {
					r.Nodes[1].StepDown(r.Ctx)
					r.Stop(r.Nodes[1])
				})
				time.Sleep(8*time.Second - beforeStop)
				ann.say(room, "hello")
				bob.returnTo(2)
				bob.sees("back", "hello")
			})
		})
	}
}

func TestTakerOfAProgramsIDGetsItsGroups(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann, program := r.app(r.config("ann", 0, false, "room")), &app{r: r}
		handler := hold.Handler{
			Groups: []string{"room"}, Message: func(m client.Message) { program.add(string(m.Payload)) },
			Finish: func(context.Context) { time.Sleep(time.Second) },
		}
		_, err := r.Nodes[1].Hold(r.Ctx, "bot", handler)
		r.Must(err)
		var sent []string
		stop := every(20*time.Millisecond, func() {
			sent = append(sent, strconv.Itoa(len(sent)))
			ann.say(room, sent[len(sent)-1])
		})
		defer stop()
		time.Sleep(100 * time.Millisecond)
		_, err = r.Nodes[2].Hold(r.Ctx, "bot", handler)
		r.Must(err)
		time.Sleep(500 * time.Millisecond)
		stop()
		program.sees(sent...)
	})
}

func TestOnlyResumeReplaysAfterTheTimeout(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ann := r.app(r.config("ann", 0, false))
		cfg := r.config("bob", 1, false, "room")
		cfg.BackoffMax = 100 * time.Millisecond
		bob, eve := r.app(cfg), r.app(r.config("eve", 1, true, "room"))
		bob.Deafen()
		eve.Cut()
		_, err := r.Admin.Drain(r.Ctx, "n2", false)
		r.Must(err)
		time.Sleep(time.Second)
		bob.leave()
		_, _ = ann.SendTo(r.Ctx, room, []byte("urgent"), client.WithTimeout(200*time.Millisecond))
		ann.say(room, "patient")
		time.Sleep(300 * time.Millisecond)
		bob.sees("patient")
		eve.sees("back", "urgent", "patient")
	})
}
