package durable_test

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/client"
	"imroute/node/durable"
	"imroute/node/local"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// journal is a kind whose turns follow a script, and record that they have run.
type journal struct {
	// Entries has the serial numbers of turns by their source. Those of one source have a fixed order.
	Entries map[string][]int
}

// outcome says how a turn ends, after it has made all its changes.
type outcome int

const (
	succeeds   outcome = iota
	fails              // a job is set aside
	failsIfOdd         // a call fails while the number of calls in the journal is odd, so a second run might succeed
	failsOnce          // a job fails in its first attempt
	panics             // a job does so only in its first attempt
	isRefused          // it returns nil, but also sends to an id of no kind
)

// script describes one turn.
type script struct {
	ID      string
	Serial  int
	Source  string
	Outcome outcome
	Deletes bool
	Sends   []script
	Timed   bool // its sender schedules it
	Removed bool // and removes it again
}

const ofCalls = "calls"

var errScripted = errors.New("as the script wants")

func (j *journal) Get(*durable.Turn, durable.None) (journal, error) { return *j, nil }

// Run returns the number of entries of the script's source.
func (j *journal) Run(t *durable.Turn, s script) (int, error) {
	isFirst := t.Context().Value(witnessKey{}).(*witness).note(t, s.Serial)
	isOdd := len(j.Entries[ofCalls])%2 == 1
	j.Entries[s.Source] = append(j.Entries[s.Source], s.Serial)
	if s.Deletes {
		t.Delete()
	}
	for _, job := range s.Sends {
		key := fmt.Sprint(job.Serial)
		if job.Timed {
			t.Schedule(key, t.Now().Add(5*time.Millisecond), job.ID, (*journal).Run, job)
		} else {
			t.Send(job.ID, (*journal).Run, job)
		}
		if job.Removed {
			t.Unschedule(key, job.ID)
		}
	}
	switch {
	case s.Outcome == fails, s.Outcome == failsIfOdd && isOdd:
		return 0, client.Permanent(errScripted)
	case s.Outcome == failsOnce && isFirst:
		return 0, client.RetryAfter(time.Millisecond, errScripted)
	case s.Outcome == panics && (isFirst || s.Source == ofCalls):
		panic(errScripted)
	case s.Outcome == isRefused:
		t.Send("nobody", (*journal).Run, s)
	}
	return len(j.Entries[s.Source]), nil
}

// model has the entries of each id, as they must be once all jobs have run.
type model map[string]map[string][]int

// result is what a caller sees.
type result struct {
	count    int
	declined bool // by the method
	failed   bool // otherwise
}

func (m model) run(s script) result {
	switch isCall := s.Source == ofCalls; {
	case s.Outcome == fails, s.Outcome == failsIfOdd && len(m[s.ID][ofCalls])%2 == 1:
		return result{declined: true}
	case s.Outcome == isRefused, s.Outcome == panics && isCall:
		return result{failed: true}
	}
	m[s.ID][s.Source] = append(m[s.ID][s.Source], s.Serial)
	count := len(m[s.ID][s.Source])
	if s.Deletes {
		clear(m[s.ID])
	}
	for _, job := range s.Sends {
		if !job.Removed {
			m.run(job)
		}
	}
	return result{count: count}
}

// witness records what the turns of all instances have seen.
type witness struct {
	t *testing.T

	mu      sync.Mutex
	keys    map[int]string // by serial number
	serials map[string]int // by key
	turns   map[string]int // by type of instance
}

type (
	witnessKey struct{}
	placeKey   struct{}
)

// note checks that scripts and keys correspond, and reports whether this is the script's first run.
func (w *witness) note(t *durable.Turn, serial int) (isFirst bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	key, hasRun := w.keys[serial]
	if other, isKnown := w.serials[t.Key()]; hasRun != isKnown || hasRun && other != serial {
		w.t.Errorf("script %d had the key %q, and now has %q, which was that of script %d", serial, key, t.Key(), other)
	}
	w.keys[serial], w.serials[t.Key()] = t.Key(), serial
	w.turns[t.Context().Value(placeKey{}).(string)]++
	return !hasRun
}

// modelRun takes random steps in a cluster and in the model.
type modelRun struct {
	t       *testing.T
	random  *rand.Rand
	node    *node.Node
	guest   node.Instance // nil: there is none
	moving  sync.WaitGroup
	witness *witness
	changes []func(*node.Kind)

	model   model
	serial  int
	retries []func() // of earlier calls and jobs
}

var journalIDs = []string{"journal-a", "journal-b", "journal-c", "journal-d"}

// TestRandomTurnsMatchTheModel takes its steps from IMROUTE_SEED. Jobs and moves run beside the later steps.
func TestRandomTurnsMatchTheModel(t *testing.T) {
	t.Parallel()
	steps := 150
	if tier.RunsCI() {
		steps = 600
	}
	t.Run("single writes", func(t *testing.T) { matchModel(t, steps) })
	t.Run("shared writes", func(t *testing.T) { matchModel(t, steps, durable.ShareWrites) })
}

func matchModel(t *testing.T, steps int, changes ...func(*node.Kind)) {
	t.Parallel()
	r := &modelRun{
		t: t, random: rand.New(rand.NewPCG(seed.Of(t), 1)), node: local.Start(t), model: model{}, changes: changes,
		witness: &witness{t: t, keys: map[int]string{}, serials: map[string]int{}, turns: map[string]int{}},
	}
	defer r.moving.Wait()
	for _, id := range journalIDs {
		r.model[id] = map[string][]int{}
	}
	r.declare(r.node, "node")
	for step := 0; step < steps && !t.Failed(); step++ {
		switch choice := r.random.IntN(10); {
		case step%20 == 10:
			r.move()
		case choice < 2:
			r.call()
		case choice < 4:
			r.callWithKey()
		case choice < 6:
			r.callNamingFirstAttempt()
		case choice < 8 || len(r.retries) == 0:
			r.send()
		default:
			r.retries[r.random.IntN(len(r.retries))]()
		}
	}
	for _, retry := range r.retries {
		retry()
	}
	r.awaitModel()
	r.witness.mu.Lock()
	defer r.witness.mu.Unlock()
	if t.Logf("turns: %v", r.witness.turns); len(r.witness.turns) < 2 {
		t.Error("no id has moved")
	}
}

func (r *modelRun) declare(n node.Instance, place string) {
	ctx := context.WithValue(context.WithValue(r.t.Context(), witnessKey{}, r.witness), placeKey{}, place)
	if err := durable.Declare[journal](ctx, n, "journal-*", r.changes...); err != nil {
		r.t.Fatal(err)
	}
}

// move starts a guest, which takes its share of the ids, or stops it.
func (r *modelRun) move() {
	r.moving.Wait()
	if r.guest == nil {
		r.guest = local.Join(r.t, r.node)
		r.declare(r.guest, "guest")
		return
	}
	stopping := r.guest
	r.guest = nil
	r.moving.Go(func() {
		if err := stopping.Stop(r.t.Context()); err != nil {
			r.t.Errorf("stopping the guest: %v", err)
		}
	})
}

func (r *modelRun) caller() node.Instance {
	if r.random.IntN(2) == 0 && r.guest != nil {
		return r.guest
	}
	return r.node
}

// draw returns a script that sends jobs, down to a depth.
func (r *modelRun) draw(source string, depth int) script {
	r.serial++
	s := script{ID: journalIDs[r.random.IntN(len(journalIDs))], Serial: r.serial, Source: source}
	faults := []outcome{fails, fails, fails, failsOnce, failsOnce, failsOnce, failsOnce, panics}
	if source == ofCalls {
		faults = []outcome{fails, failsIfOdd, failsIfOdd, failsIfOdd, panics, isRefused}
	}
	if r.random.IntN(2*depth+6) >= 5 && depth > 0 {
		s.Outcome = faults[r.random.IntN(len(faults))]
	}
	for range r.random.IntN(depth + 1) {
		jobSource, isTimed := source+" at "+s.ID, r.random.IntN(4) == 0
		if isTimed {
			jobSource = fmt.Sprint("timer ", r.serial+1)
		}
		job := r.draw(jobSource, depth-1)
		job.Timed, job.Removed = isTimed, isTimed && r.random.IntN(2) == 0
		s.Sends = append(s.Sends, job)
	}
	return s
}

// drawCall waits for the jobs before a deletion, whose order with them would be open.
func (r *modelRun) drawCall() script {
	s := r.draw(ofCalls, 2)
	if s.Deletes = r.random.IntN(30) == 0; s.Deletes {
		r.awaitModel()
	}
	return s
}

func (r *modelRun) compare(s script, want result, count int, err error) {
	fault, _ := errors.AsType[*client.Fault](err)
	got := result{count: count, declined: fault != nil && fault.Text == errScripted.Error()}
	if got.failed = err != nil && !got.declined; got != want {
		r.t.Errorf("%+v: got %+v (%v), want %+v", s, got, err, want)
	}
}

func (r *modelRun) call() {
	s := r.drawCall()
	count, err := durable.Call(r.t.Context(), r.caller(), s.ID, (*journal).Run, s)
	r.compare(s, r.model.run(s), count, err)
}

// attempt makes a call now, and again later. Each attempt must have the same result.
func (r *modelRun) attempt(s script, call func() (int, error)) {
	want := r.model.run(s)
	retry := func() {
		count, err := call()
		r.compare(s, want, count, err)
	}
	retry()
	r.retries = append(r.retries, retry)
}

func (r *modelRun) callWithKey() {
	s := r.drawCall()
	r.attempt(s, func() (int, error) {
		return durable.Call(r.t.Context(), r.caller(), s.ID, (*journal).Run, s, client.KeepOnce(fmt.Sprint(s.Serial)))
	})
}

// callNamingFirstAttempt sends what Call sends after a first attempt without an answer.
func (r *modelRun) callNamingFirstAttempt() {
	s := r.drawCall()
	payload, _ := json.Marshal(map[string]any{"Run": s, "@first": fmt.Sprintf("%016x.%d", 1, s.Serial)})
	began, retries := time.Now(), len(r.retries)
	r.attempt(s, func() (count int, _ error) {
		for from := r.caller(); ; {
			reply, err := from.Request(r.t.Context(), client.ToClient(s.ID), payload)
			if err == nil {
				return count, json.Unmarshal(reply.Payload, &count)
			}
			_, isFault := errors.AsType[*client.Fault](err)
			if isFault || !errors.Is(err, client.ErrUnavailable) && !errors.Is(err, client.ErrUnknown) {
				return 0, err
			}
		}
	})
	retry := r.retries[retries]
	r.retries[retries] = func() {
		if time.Since(began) < time.Minute { // the store forgets it after two
			retry()
		}
	}
}

func (r *modelRun) send() {
	s, key := r.draw("jobs", 1), ""
	send := func() {
		if err := durable.Send(r.t.Context(), r.caller(), s.ID, (*journal).Run, s, client.KeepOnce(key)); err != nil {
			r.t.Errorf("%+v: %v", s, err)
		}
	}
	if r.random.IntN(2) == 0 {
		key, r.retries = fmt.Sprint(s.Serial), append(r.retries, send)
	}
	send()
	r.model.run(s)
}

func (r *modelRun) awaitModel() {
	if err := wait.Within(time.Minute, func() (differences error) {
		for _, id := range journalIDs {
			j, err := durable.Call(r.t.Context(), r.node, id, (*journal).Get, durable.None{})
			if err != nil {
				return err
			}
			if !maps.EqualFunc(j.Entries, r.model[id], slices.Equal) && !r.t.Failed() {
				differences = errors.Join(differences, fmt.Errorf("%s has\n%v, want\n%v", id, j.Entries, r.model[id]))
			}
		}
		return differences
	}); err != nil {
		r.t.Fatal(err)
	}
}
