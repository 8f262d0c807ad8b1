package bench

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"imroute/cli/internal/mqttload"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

const (
	filtersPerClient = 1000
	filtersPerPacket = 100
	probeEvery       = 100 * time.Millisecond
	probeMost        = 30 * time.Second
)

// mqttRun is one run of "bench mqtt".
type mqttRun struct {
	o      *mqttCommand
	t      Target
	topics []string // by publisher

	publishers, subscribers, bystanders *mqttFleet

	meter   *meter
	ledgers []sync.Mutex  // by publisher: workers of a shared subscription take turns at its ledger
	probed  []atomic.Bool // by subscriber: a probe has arrived
}

func newMQTTRun(o *mqttCommand, t Target) *mqttRun {
	name := fmt.Sprintf("bench%08x", uint32(wire.NewID()))
	others := t.Addrs[min(1, len(t.Addrs)-1):]
	if o.pattern == patternIdle {
		others = t.Addrs[:1]
	}
	fleet := func(kind string, n int, addrs []string) *mqttFleet {
		return &mqttFleet{
			t: t, addrs: addrs, prefix: name + kind, clients: make([]*mqttload.Client, n), latency: newStripes(dialAtOnce),
			config: mqttload.Config{UserName: o.userName, Password: o.password},
		}
	}
	run := &mqttRun{
		o: o, t: t, probed: make([]atomic.Bool, o.subscribers()), ledgers: make([]sync.Mutex, o.publishers()),
		publishers:  fleet("p", o.publishers(), t.Addrs[:1]),
		subscribers: fleet("s", o.subscribers(), others),
		bystanders:  fleet("f", o.bystanders(), others),
	}
	run.subscribers.config.Persistent = o.persistent
	for i := range o.clients {
		run.topics = append(run.topics, fmt.Sprintf("%s/%d", name, i))
	}
	return run
}

func (run *mqttRun) close() {
	run.publishers.close()
	run.subscribers.close()
	run.bystanders.close()
	if run.o.persistent && run.t.Cluster != "own" {
		if err := run.subscribers.removeSessions(); err != nil {
			run.o.Note("some sessions named %s... stay at the broker: %v", run.subscribers.prefix, err)
		}
	}
}

// filter returns what subscriber i subscribes to.
func (run *mqttRun) filter(i int) string {
	switch run.o.pattern {
	case patternFanOut:
		return run.topics[0]
	case patternShared:
		return "$share/bench/" + run.topics[0]
	}
	return run.topics[i]
}

// topic returns where publisher i publishes.
func (run *mqttRun) topic(i int) string {
	if run.o.pattern == patternShared {
		return run.topics[0]
	}
	return run.topics[i]
}

func (run *mqttRun) subscribe(ctx context.Context, i int, c *mqttload.Client) error {
	return c.Subscribe(ctx, byte(run.o.qos), run.filter(i))
}

func (run *mqttRun) measureIdle(ctx context.Context, r *Result) error {
	connect := func() error { return run.subscribers.dial(ctx, nil, run.subscribe) }
	err := run.o.measureIdle(ctx, run.t, r, connect)
	if r.Idle == nil {
		return err
	}
	r.quantiles(run.subscribers.latency.sum())
	r.Lost, _ = run.subscribers.ended()
	r.Received = int64(run.o.clients) - r.Lost
	r.count(r.Lost, "idle connection ended", "idle connections ended", "")
	return err
}

func (run *mqttRun) measureMessages(ctx context.Context, r *Result) error {
	o, m := run.o, run.newMeter()
	r.Size = o.size
	run.t.Phase("connecting")
	if err := run.connect(ctx); err != nil {
		return err
	}
	if o.pattern == patternFanOut {
		m.sending.Go(m.toGroup)
	} else {
		m.start()
	}
	err := run.t.wait(ctx, "warming up", o.warm)
	if err == nil {
		m.measure(r, run.t.PIDs, func() { err = run.t.wait(ctx, "measuring", o.duration) })
	}
	m.finish(context.WithoutCancel(ctx), r)
	if r.Send != nil {
		r.Send.Ack, r.Send.Placement, r.Send.Transport = fmt.Sprint("qos", o.qos), Across, run.t.Transport
		if len(run.t.Addrs) == 1 {
			r.Send.Placement = Local
		}
	}
	for _, f := range []*mqttFleet{run.publishers, run.subscribers, run.bystanders} {
		n, why := f.ended()
		r.count(n, "connection ended early", "connections ended early", fmt.Sprint(": ", why))
	}
	return err
}

func (run *mqttRun) newMeter() *meter {
	o, load := run.o, run.o.load()
	if o.pattern == patternFanOut {
		run.meter = newGroupMeter(load)
	} else {
		run.meter = newMeter(load)
	}
	run.meter.unordered = o.pattern == patternShared
	run.meter.link = func(from, _ int, b []byte, _ func(client.Result)) error {
		return run.publishers.clients[from].Publish(run.topic(from), b, byte(o.qos))
	}
	run.publishers.config.Window = load.Window
	return run.meter
}

func (run *mqttRun) connect(ctx context.Context) error {
	if err := run.bystanders.dial(ctx, nil, run.addFilters); err != nil {
		return err
	}
	if err := run.subscribers.dial(ctx, run.received, run.subscribe); err != nil {
		return err
	}
	if err := run.publishers.dial(ctx, nil, nil); err != nil {
		return err
	}
	return run.probe(ctx)
}

// addFilters subscribes bystander i to its part of the further filters.
func (run *mqttRun) addFilters(ctx context.Context, i int, c *mqttload.Client) error {
	end := min((i+1)*filtersPerClient, run.o.filters)
	var filters []string
	for n := i * filtersPerClient; n < end; n++ {
		filters = append(filters, fmt.Sprintf("%s%d/+", run.bystanders.prefix, n))
		if len(filters) < filtersPerPacket && n < end-1 {
			continue
		}
		if err := c.Subscribe(ctx, 0, filters...); err != nil {
			return err
		}
		filters = nil
	}
	return nil
}

// received belongs to the goroutine of subscriber i.
func (run *mqttRun) received(i int, payload []byte) {
	if len(payload) == 0 {
		run.probed[i].Store(true)
		return
	}
	if run.o.pattern != patternShared {
		run.meter.received(i, payload)
		return
	}
	from := 0 // whose ledger counts a damaged message
	if len(payload) >= MinSize {
		from = int(readStamp(payload).sender % uint32(len(run.ledgers)))
	}
	run.ledgers[from].Lock()
	defer run.ledgers[from].Unlock()
	run.meter.received(from, payload)
}

// probe publishes empty messages until they arrive. Some clusters send SUBACK before their other
// servers know of the subscription, and what they lose meanwhile is not what a run measures.
func (run *mqttRun) probe(ctx context.Context) error {
	for start := time.Now(); time.Since(start) < probeMost; {
		waiting := run.unprobed()
		if len(waiting) == 0 {
			return nil
		}
		if run.o.pattern != patternPairs {
			waiting = []int{0}
		}
		for _, i := range waiting {
			if err := run.publishers.clients[i].Publish(run.topic(i), nil, 0); err != nil {
				return fmt.Errorf("publish to %s: %w", run.topic(i), err)
			}
		}
		if err := kit.Pause(ctx, probeEvery); err != nil {
			return err
		}
	}
	return fmt.Errorf("no message reached a subscriber of %s within %v", run.filter(0), probeMost)
}

// unprobed returns the subscribers that still need a probe. A broker may prefer one worker of a
// shared subscription, so one is enough there.
func (run *mqttRun) unprobed() (waiting []int) {
	for i := range run.probed {
		if !run.probed[i].Load() {
			waiting = append(waiting, i)
		} else if run.o.pattern == patternShared {
			return nil
		}
	}
	return waiting
}
