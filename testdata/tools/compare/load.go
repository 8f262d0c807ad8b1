package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// run is one measurement whose load this process generates. Its loops prepare first, and then start together.
type run struct {
	work
	clients *natsClients // may be nil
	servers processes
	began   time.Time // before the warm-up; set before any loop starts
	loops   []func(context.Context) error
	tallies []*tally
}

// tally has the messages that one goroutine saw.
type tally struct {
	mu sync.Mutex
	counts
}

// counts are the operations of a turn.
type counts struct {
	All      int             // including those of the warm-up
	Measured int             // those that ended in the measured time
	Took     []time.Duration // of a sample of the measured ones
}

func (c *counts) add(more counts) {
	c.All, c.Measured, c.Took = c.All+more.All, c.Measured+more.Measured, append(c.Took, more.Took...)
}

// sampled is of how many latencies a tally keeps one. Keeping all would slow NATS's clients down.
const sampled = 7

func (r *run) newTally() *tally {
	t := &tally{}
	r.tallies = append(r.tallies, t)
	return t
}

// count notes the arrival of a message that was sent so long after the run began.
func (r *run) count(t *tally, sent time.Duration) {
	now := time.Since(r.began)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.All++
	if now >= warmUp && now < warmUp+*duration {
		if t.Measured++; t.Measured%sampled == 1 {
			t.Took = append(t.Took, now-sent)
		}
	}
}

// measure runs the loops.
func (r *run) measure() (result, error) {
	servers, self := r.servers.startMeter(), startOwnMeter()
	r.began = time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), warmUp+*duration)
	defer cancel()
	errs := make([]error, len(r.loops))
	var running sync.WaitGroup
	for i, loop := range r.loops {
		running.Go(func() {
			if err := loop(ctx); time.Since(r.began) < warmUp+*duration { // a server may notice the deadline before ctx does
				errs[i] = err
			}
		})
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		return result{}, err
	}
	var all counts
	for _, t := range r.tallies {
		t.mu.Lock()
		all.add(t.counts)
		t.mu.Unlock()
	}
	return all.result(servers(), self())
}

// prepare connects all clients and adds their loops.
func (r *run) prepare() error {
	switch {
	case r.members > 0:
		return r.group()
	case r.ack == "stored":
		return r.writers()
	case r.ack == "owner", r.ack == "client":
		return r.requesters()
	}
	return r.publishers()
}

// result takes the microseconds of processor time of the whole turn.
func (c counts) result(servers, clients float64) (result, error) {
	if len(c.Took) == 0 {
		return result{}, errors.New("no operation ended in the measured time")
	}
	slices.Sort(c.Took)
	micros := func(percent int) float64 { return c.Took[len(c.Took)*percent/100].Seconds() * 1e6 }
	return result{
		Rate: float64(c.Measured) / duration.Seconds(), ServerCPU: servers / float64(c.All), LoadCPU: clients / float64(c.All),
		latency: latency{P50: micros(50), P99: micros(99)},
	}, nil
}

// operation is one request of a caller. Callers are numbered from 0, and each makes one request at a time.
type operation func(ctx context.Context, caller int) error

// callersOf returns the sides that repeat an operation in this process, with any number of callers.
// They share the servers that start has started.
func callersOf(start func(*rig) (operation, error)) func(callers int) side {
	var servers processes
	started := shared(func(r *rig) (operation, error) {
		call, err := start(r)
		servers = r.servers
		return call, err
	})
	return func(callers int) side {
		return func(r *rig) (result, error) {
			call, err := started(r)
			if err != nil {
				return result{}, err
			}
			turn := run{servers: servers}
			for caller := range callers {
				turn.roundTrips(func(ctx context.Context, _ []byte) error { return call(ctx, caller) })
			}
			return turn.measure()
		}
	}
}

// connectPair subscribes a recipient at the second server. It returns a sender at the first, once
// that reaches the recipient.
func (r *run) connectPair(subject string, handle nats.MsgHandler) (*nats.Conn, error) {
	recipient, err := r.clients.connect(1)
	if err != nil {
		return nil, err
	}
	_, err = recipient.Subscribe(subject, func(m *nats.Msg) {
		if m.Reply != "" {
			_ = m.Respond(nil) // the sender notices a missing answer
			return
		}
		handle(m)
	})
	if err != nil {
		return nil, err
	}
	sender, err := r.clients.connect(0)
	if err != nil {
		return nil, err
	}
	return sender, eventually(func() error {
		_, err := sender.Request(subject, nil, time.Second)
		return err
	})
}

// publishers keep up to a window of messages in flight for each pair.
func (r *run) publishers() error {
	for range r.pairs {
		subject, tally := fresh(), r.newTally()
		inFlight := make(chan struct{}, r.window)
		sender, err := r.connectPair(subject, func(m *nats.Msg) {
			r.count(tally, sentAt(m))
			<-inFlight
		})
		if err != nil {
			return err
		}
		payload := make([]byte, r.size)
		r.flatOut(func(ctx context.Context) error {
			if !enter(ctx, inFlight) {
				return ctx.Err()
			}
			return sender.Publish(subject, r.stamp(payload))
		})
	}
	return nil
}

func (r *run) stamp(payload []byte) []byte {
	binary.BigEndian.PutUint64(payload, uint64(time.Since(r.began)))
	return payload
}

func sentAt(m *nats.Msg) time.Duration { return time.Duration(binary.BigEndian.Uint64(m.Data)) }

func (r *run) flatOut(send func(context.Context) error) {
	r.loops = append(r.loops, func(ctx context.Context) (err error) {
		for err == nil && ctx.Err() == nil {
			err = send(ctx)
		}
		return err
	})
}

// enter takes a place in the window. The first select spares most messages the dearer second one.
func enter(ctx context.Context, window chan<- struct{}) bool {
	select {
	case window <- struct{}{}:
		return true
	default:
	}
	select {
	case window <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// roundTrips adds a loop that waits for one call at a time.
func (r *run) roundTrips(call func(ctx context.Context, payload []byte) error) {
	tally, payload := r.newTally(), make([]byte, r.size)
	r.flatOut(func(ctx context.Context) error {
		sent := time.Since(r.began)
		err := call(ctx, payload)
		if err == nil {
			r.count(tally, sent)
		}
		return err
	})
}

func (r *run) requesters() error {
	for range r.pairs {
		subject := fresh()
		sender, err := r.connectPair(subject, func(*nats.Msg) {})
		if err != nil {
			return err
		}
		r.roundTrips(func(ctx context.Context, payload []byte) error {
			_, err := sender.RequestWithContext(ctx, subject, payload)
			return err
		})
	}
	return nil
}

// The writers share storeConnections connections, and write to storeKeys keys in turn.
const (
	storeConnections = 16
	storeKeys        = 100_000
)

// writers put values into a bucket with a replica on every server.
func (r *run) writers() error {
	var buckets []jetstream.KeyValue
	for i := range storeConnections {
		bucket, err := r.openBucket(i % serverCount)
		if err != nil {
			return err
		}
		buckets = append(buckets, bucket)
	}
	var puts atomic.Int64
	for pair := range r.pairs {
		r.roundTrips(func(ctx context.Context, payload []byte) error {
			_, err := buckets[pair%len(buckets)].Put(ctx, fmt.Sprint("k", puts.Add(1)%storeKeys), payload)
			return err
		})
	}
	return nil
}

// openBucket returns once the bucket accepts writes through that server.
func (r *run) openBucket(server int) (bucket jetstream.KeyValue, err error) {
	conn, err := r.clients.connect(server)
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(conn)
	if err != nil {
		return nil, err
	}
	err = eventually(func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
		defer cancel()
		bucket, err = js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "stored", Replicas: serverCount})
		if err == nil {
			_, err = bucket.Put(ctx, "ready", nil)
		}
		return err
	})
	return bucket, err
}
