package main

import (
	"context"
	"flag"
	"fmt"
	sdk "imroute/node/client"
	"slices"
	"strconv"
	"sync/atomic"
	"time"
)

var idleSchedules = flag.Int("idle-schedules", 1_000_000, "closed ids with a state and a scheduled message, in the table idle-schedules")

const (
	waitingSchedules = 100_000
	dueEvery         = time.Millisecond
	dueWindow        = 4 * time.Second // of a round
	// schedulingTime is a generous estimate. The messages that are due meanwhile come on top of waitingSchedules.
	schedulingTime = 15 * time.Second

	schedulePairs    = 200 // of a sender and a recipient
	schedulesAtOnce  = 512
	schedulingLeadIn = 2 * time.Second
)

// dialPairs connects schedulePairs clients to the nodes in turn. receive may be nil.
func dialPairs(r *rig, nodes []node, name string, receive func(sdk.Message)) (all []*sdk.Client, _ error) {
	for i := range schedulePairs {
		c, err := sdk.Dial(context.Background(), sdk.Config{
			Addrs: []string{nodes[i%len(nodes)].tcp}, Client: fmt.Sprint(name, i), OnMessage: receive, Timeout: time.Minute,
		})
		if err != nil {
			return nil, err
		}
		r.atStop(func() { _ = c.Close(context.Background()) })
		all = append(all, c)
	}
	return all, nil
}

// scheduleAll schedules messages in the order of their times. Each has its index as its key and its payload.
func scheduleAll(nodes []node, count int, due func(i int) time.Time) error {
	var own rig // the senders leave when they are done
	defer own.stop()
	senders, err := dialPairs(&own, nodes, "planner", nil)
	if err != nil {
		return err
	}
	return inParallel(count, schedulesAtOnce, func(i int) error {
		key, to := strconv.Itoa(i), fmt.Sprint("due", i%schedulePairs)
		_, err := senders[i%schedulePairs].Send(context.Background(), to, []byte(key), sdk.Schedule(key, due(i)))
		return err
	})
}

// dueStream is a cluster in which a message is due every millisecond. A round observes a part of the stream.
type dueStream struct {
	first   time.Time
	arrived []atomic.Int64 // by index: the Unix time in nanoseconds at which the recipient had the message
}

func (s *dueStream) due(i int) time.Time { return s.first.Add(time.Duration(i) * dueEvery) }

func (s *dueStream) prepare(r *rig) error {
	nodes, err := builtIn.cluster(r, serverCount)
	if err == nil {
		err = builtIn.bootstrap(nodes)
	}
	if err != nil {
		return err
	}
	s.arrived = make([]atomic.Int64, waitingSchedules+int((schedulingTime+time.Duration(costRounds())*dueWindow)/dueEvery))
	_, err = dialPairs(r, nodes, "due", func(m sdk.Message) {
		if i, err := strconv.Atoi(string(m.Payload)); err == nil {
			s.arrived[i].Store(time.Now().UnixNano())
		}
	})
	if err != nil {
		return err
	}
	s.first = time.Now().Add(schedulingLeadIn).Truncate(dueEvery)
	return scheduleAll(nodes, len(s.arrived), s.due)
}

// lateness returns the p99 in milliseconds of the messages that are due in the next dueWindow.
func (s *dueStream) lateness(int) (float64, error) {
	from := max(int(time.Since(s.first)/dueEvery), 0)
	to := from + int(dueWindow/dueEvery)
	if to > len(s.arrived) {
		return 0, fmt.Errorf("the last message is due at %v", s.due(len(s.arrived)))
	}
	time.Sleep(time.Until(s.due(to)))
	var late []time.Duration
	for i := from; i < to; i++ {
		err := eventually(func() error {
			if s.arrived[i].Load() == 0 {
				return fmt.Errorf("message %d has not arrived", i)
			}
			return nil
		})
		if err != nil {
			return 0, err
		}
		late = append(late, time.Unix(0, s.arrived[i].Load()).Sub(s.due(i)))
	}
	if slices.Sort(late); late[0] < 0 {
		return 0, fmt.Errorf("a message came %v early", -late[0])
	}
	return late[len(late)*99/100].Seconds() * 1000, nil
}

// schedulesTable measures how long after their due times scheduled messages reach connected clients.
func schedulesTable() table {
	var s dueStream
	return costTable("schedules", scene{
		prepare: s.prepare,
		rows: []costRow{{
			name: thousands(waitingSchedules) + " scheduled messages, 1,000 due each second: p99 of their lateness", unit: "ms", work: s.lateness,
		}},
	})
}

// idleSchedulesTable compares two idle clusters of the program in the folder counters. One has many closed ids, each with
// a state and a scheduled message, and takes minutes to prepare. The other has one such id.
func idleSchedulesTable() table {
	var w idleWatch
	setup := counterSetup{program: sharedCounters()}
	withIDs := func(count int) idlers {
		return func(r *rig) (processes, error) {
			c, err := setup.start(r)
			if err != nil {
				return nil, err
			}
			return c.servers, share(c.nodes(), counterCommand{Work: "close", Prefix: "closed-", IDs: count, Calls: count, Callers: schedulesAtOnce})
		}
	}
	count := thousands(*idleSchedules)
	return costTable("idle-schedules", scene{prepare: w.prepare, rows: []costRow{{
		name: "an idle node with " + count + " closed ids with state, and " + count + " scheduled messages that are not due", unit: "millicores",
		work: w.add(withIDs(*idleSchedules), 1), against: "one of each", reference: w.add(withIDs(1), 1),
	}}})
}
