package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/testdata/kit/tier"
)

const (
	dueReader    = "due"
	mostDistance = 2 * time.Second // from a call to its due time
)

// schedulers are clients that schedule, replace and remove messages for one recipient.
type schedulers struct {
	c     *Cluster
	names []string
	stop  context.CancelFunc
	group sync.WaitGroup

	mu       sync.Mutex
	evidence scheduleEvidence
}

func startSchedulers(t *testing.T, c *Cluster) *schedulers {
	s := &schedulers{c: c, evidence: scheduleEvidence{Arrived: map[string]time.Time{}}}
	cfg := c.clientConfig(dueReader, c.Nodes)
	cfg.DisableResume = true
	cfg.Sync, cfg.OnMessage = &client.Sync{Limit: 1000}, func(m client.Message) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if text := string(m.Payload); s.evidence.Arrived[text].IsZero() {
			s.evidence.Arrived[text] = time.Now()
		}
	}
	reader, err := client.Dial(t.Context(), cfg)
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	s.stop = func() {
		cancel()
		s.group.Wait()
	}
	for i := range 6 {
		name := fmt.Sprint("scheduler", i)
		s.names = append(s.names, name)
		s.group.Go(func() { s.run(ctx, name, rand.New(rand.NewPCG(c.Seed, uint64(i)+9000))) })
	}
	s.group.Go(func() {
		<-ctx.Done()
		closeNow(reader)
	})
	t.Cleanup(s.stop)
	return s
}

func (s *schedulers) run(ctx context.Context, name string, random *rand.Rand) {
	for keys := 0; ctx.Err() == nil; {
		at := random.IntN(len(s.c.Nodes))
		cfg := s.c.clientConfig(name, slices.Concat(s.c.Nodes[at:], s.c.Nodes[:at]))
		cfg.DisableResume = true
		sender, err := client.Dial(ctx, cfg)
		if err != nil {
			s.c.Wait(50 * time.Millisecond)
			continue
		}
		for ctx.Err() == nil && sender.Err() == nil && random.IntN(50) > 0 {
			keys++
			calls := s.useKey(sender, fmt.Sprint(name, "-", keys), random)
			s.mu.Lock()
			s.evidence.Keys = append(s.evidence.Keys, calls)
			s.mu.Unlock()
		}
		closeNow(sender)
	}
}

// useKey makes up to three calls. Short distances let the later ones race with the writer.
func (s *schedulers) useKey(sender *client.Client, key string, random *rand.Rand) (calls []scheduleCall) {
	for i := range 1 + random.IntN(3) {
		call, option := scheduleCall{}, client.Unschedule(key)
		if i == 0 || random.IntN(2) == 0 {
			distance := time.Duration(random.Int64N(int64(mostDistance >> random.IntN(6))))
			call = scheduleCall{Text: fmt.Sprint(key, ".", i), Due: time.Now().Add(distance).Truncate(time.Millisecond)}
			option = client.Schedule(key, call.Due)
		}
		timeout := client.WithTimeout(time.Duration(1+random.IntN(8)) * 500 * time.Millisecond)
		r, _ := sender.Send(context.Background(), dueReader, []byte(call.Text), option, timeout) // the result has the error's code
		call.Code, call.Removed, call.Returned = r.Code, r.Count == 1, time.Now()
		calls = append(calls, call)
		s.c.Wait(time.Duration(random.IntN(120)) * time.Millisecond)
	}
	return calls
}

// judge stops the schedulers, waits until no message waits any more, and checks the recipient's history.
func (s *schedulers) judge(t *testing.T) []Violation {
	s.stop()
	e, n := &s.evidence, s.c.Nodes[0]
	s.c.Await(t, "all scheduled messages to be sent", startWait, func(ctx context.Context) error {
		route, err := n.admin.Route(ctx, wire.ClientID{ID: dueReader}, "", false)
		if err == nil && route.Scheduled != nil {
			err = fmt.Errorf("one is still waiting: %+v", *route.Scheduled)
		}
		return err
	})
	s.c.Await(t, "the recipient's history", startWait, func(ctx context.Context) (err error) {
		e.Stored, err = s.history(ctx, n)
		return err
	})
	t.Logf("%d keys were used, and %d messages were sent, of which the recipient got %d meanwhile", len(e.Keys), len(e.Stored), len(e.Arrived))
	wrong := checkSchedules(e)
	if len(e.Stored) == 0 {
		wrong = append(wrong, "no message was sent")
	}
	return violations("schedules", wrong)
}

func (s *schedulers) history(ctx context.Context, at *Node) (map[string][]time.Time, error) {
	reader, err := s.c.TryDial(dueReader+"/history", dialWait, at)
	if err != nil {
		return nil, err
	}
	defer closeNow(reader)
	times := map[string][]time.Time{}
	for _, name := range s.names {
		for page := (client.Page{Limit: 1000}); ; {
			messages, err := reader.History(ctx, client.ToClient(name), page)
			if err != nil {
				return nil, err
			}
			if len(messages) == 0 {
				break
			}
			for _, m := range messages {
				times[string(m.Payload)] = append(times[string(m.Payload)], m.Time)
			}
			page.Before = messages[0].Seq
		}
	}
	return times, nil
}

// TestSimulatedSchedules checks scheduled messages under the random faults of TestSimulation, whose flags it takes.
func TestSimulatedSchedules(t *testing.T) {
	tier.CI(t, "simulates a cluster under faults")
	if raceEnabled {
		t.Skip("the race detector may crash in virtual time: make test runs this without it")
	}
	var seconds, seeds uint = 10, 1
	if tier.RunsLong() {
		seconds, seeds = 30, 4
	}
	now := virtualClock(t)
	simulateSeeds(t, seeds, func(t *testing.T, seed uint64) (*simulation, func() []Violation) {
		s := newSimulation(t, seed, now)
		return s, func() []Violation {
			s.begin()
			load := startSchedulers(t, s.c)
			s.torment(time.Duration(sizeOr(seconds)) * time.Second)
			s.awaitWhole()
			return load.judge(t)
		}
	})
}

func TestSchedulesOnProcesses(t *testing.T) {
	tier.Long(t, "kills, pauses and cuts off real processes")
	for name, options := range map[string]Options{"embedded": {}, "postgres": {prepare: (*Cluster).addDatabase}} {
		t.Run(name, func(t *testing.T) {
			c := Start(t, options)
			load := startSchedulers(t, c)
			for _, fault := range []func(writer *Node){
				func(writer *Node) {
					writer.Kill(t)
					c.Wait(c.Timings.Lease)
					writer.comeBack(t)
				},
				func(writer *Node) { paused(3)(writer, t) },
				func(writer *Node) {
					c.Net.Isolate(writer.Index)
					c.Wait(3 * c.Timings.Lease)
					c.Net.Heal()
				},
				func(*Node) { killed("", len(c.Nodes)).Do(t, c) },
			} {
				c.Wait(mostDistance) // the schedulers fill the store again
				fault(c.Writer(t))
			}
			c.Writer(t)
			c.Wait(mostDistance)
			for _, v := range load.judge(t) {
				t.Error(v)
			}
		})
	}
}
