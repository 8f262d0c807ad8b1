//go:build ignore

// This program is the Go part of freeze-durable.sh, which builds it with a release's library. Each run is one
// instance of a program, as a guest of the node at MESH:
//
//	write_durable MESH work|crash|queue|check
//
// The payload of a job is its name, and its key is "ID/NAME".
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"time"

	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/hold"
)

// The sample has schedules for these two times after it was written.
const (
	soon = time.Hour
	late = 9 * 365 * 24 * time.Hour
)

// queues have a job in each state: an id of a kind with Sync, and an id that is held with Sync.
var queues = []string{"order-1", "printer"}

var withSync = &hold.Sync{MaxAttempts: 4}

type instance struct {
	*guest.Guest
	ctx context.Context
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	cfg := guest.Config{Join: []string{os.Args[1]}, Cluster: "sample", Secret: os.Getenv("IMROUTE_SECRET"), Name: "sample"}
	p := instance{must(guest.Start(ctx, cfg, slog.New(slog.DiscardHandler))), ctx}
	defer p.Close()
	map[string]func(){"work": p.work, "crash": p.crash, "queue": p.queue, "check": p.check}[os.Args[2]]()
}

// work is the only instance that finishes jobs. It ends in the pause after the third attempt at the jobs "retrying".
func (p instance) work() {
	p.saveStates()
	p.commitReplies()
	p.workWithoutSync()

	check(p.Declare(p.ctx, hold.Kind{Pattern: "order-*", Sync: withSync, Open: openOrder}))
	must(p.Hold(p.ctx, "printer", hold.Handler{Sync: withSync, Message: func(m client.Message) { refuses(m) }}))
	for _, id := range queues {
		p.store(id, "done", "set-aside", "done-later")
	}
	p.store("order-done", "done")
	p.schedule("order-done", "sent", -time.Minute)
	p.store("order-failed", "set-aside")
	p.store("order-alarm", "sets-alarm")
	for _, id := range queues {
		p.await(id, "done-later", client.MessageDone, 0)
	}
	p.await("order-failed", "set-aside", client.MessageFailed, 4)
	p.await("order-alarm", "sets-alarm", client.MessageDone, 0)

	for _, id := range queues {
		p.store(id, "retrying")
	}
	for _, id := range queues {
		p.await(id, "retrying", client.MessageWaiting, 3)
	}
}

func (p instance) saveStates() {
	for id, states := range map[string][]string{
		"small":     {"replaced", "\x00\xff\xfe"},
		"large":     {strings.Repeat("0123456789abcdef", 4096)},
		"car/modem": {"grüß dich"},
		"emptied":   {"deleted", ""},
	} {
		h := must(p.Hold(p.ctx, id, hold.Handler{Message: func(client.Message) {}}))
		for _, state := range states {
			check(h.Save(p.ctx, []byte(state)))
		}
	}
}

func (p instance) commitReplies() {
	check(p.Declare(p.ctx, hold.Kind{Pattern: "counter-*", Open: openCounter}))
	must(p.Request(p.ctx, client.ToClient("counter-keyed"), []byte("add"), client.KeepOnce("first")))
	must(p.Request(p.ctx, client.ToClient("counter-keyed"), []byte("add")))
	must(p.Request(p.ctx, client.ToClient("counter-keyed"), []byte("add"), client.KeepOnce("third")))
	must(p.Request(p.ctx, client.ToClient("counter-keyless"), []byte("add")))

	fmt.Println("the counters are ready") // for the requests of the script
	for string(must(p.Request(p.ctx, client.ToClient("counter-http"), []byte("read"))).Payload) != "2" {
		time.Sleep(50 * time.Millisecond)
	}
}

// workWithoutSync uses that such an id receives stored messages while it is open.
func (p instance) workWithoutSync() {
	handled := make(chan bool, 10)
	check(p.Declare(p.ctx, hold.Kind{Pattern: "plain-*", Open: func(context.Context, *hold.Held) (hold.Handler, error) {
		return hold.Handler{Message: func(m client.Message) {
			if !refuses(m) {
				m.Reply(nil)
			}
			handled <- true
		}}, nil
	}}))
	must(p.Request(p.ctx, client.ToClient("plain-1"), []byte("open")))
	p.store("plain-1", "done", "refused")
	for range 3 {
		select {
		case <-handled:
		case <-p.ctx.Done():
			log.Fatal("plain-1 has not received its messages")
		}
	}
}

func openCounter(ctx context.Context, h *hold.Held) (hold.Handler, error) {
	state, err := h.Load(ctx)
	n, _ := strconv.Atoi(string(state)) // a new counter has no state
	return hold.Handler{Message: func(m client.Message) {
		if string(m.Payload) == "read" {
			m.Reply([]byte(strconv.Itoa(n)))
			return
		}
		n++
		check(h.Commit(m, []byte(strconv.Itoa(n)), fmt.Append(nil, "counted to ", n)))
	}}, err
}

// openOrder commits the names of the jobs that are done as the state.
func openOrder(ctx context.Context, h *hold.Held) (hold.Handler, error) {
	state, err := h.Load(ctx)
	return hold.Handler{Message: func(m client.Message) {
		if refuses(m) {
			return
		}
		if string(m.Payload) == "sets-alarm" {
			must(h.Send(m.Context(), h.ID().ID, []byte("alarm"), client.Schedule("alarm", time.Now().Add(soon))))
			must(h.Send(m.Context(), "mailer", []byte("from-order"), client.KeepOnce("mailer/from-order")))
		}
		state = fmt.Appendf(state, "%s;", m.Payload)
		check(h.Commit(m, state, nil))
	}}, err
}

func refuses(m client.Message) bool {
	switch string(m.Payload) {
	case "set-aside", "retrying", "refused":
		m.Refuse(errors.New("the bank is down"))
		return true
	}
	return false
}

// crash dies in the first attempt at a job.
func (p instance) crash() {
	p.store("export-1", "interrupted")
	check(p.Declare(p.ctx, hold.Kind{Pattern: "export-*", Sync: withSync, Open: func(context.Context, *hold.Held) (hold.Handler, error) {
		return hold.Handler{Message: func(client.Message) { os.Exit(0) }}, nil
	}}))
	<-p.ctx.Done()
	log.Fatal("export-1 has not received its job")
}

// queue stores jobs and schedules while no id has a holder.
func (p instance) queue() {
	for _, id := range append(queues, "order-new", "plain-1", "plain-new") {
		p.store(id, "waiting", "cancelled", "waiting-later")
		check(p.CancelMessage(p.ctx, id, id+"/cancelled"))
	}
	for _, id := range []string{"order-scheduled", "plain-scheduled", "bob"} {
		p.schedule(id, "soon", 2*late/3) // the next line replaces it
		p.schedule(id, "soon", soon)
		p.schedule(id, "late", late)
		p.schedule(id, "removed", soon)
		must(p.Send(p.ctx, id, nil, client.Unschedule("removed")))
	}
}

// check makes sure that the sample has the states which its test expects.
func (p instance) check() {
	for _, id := range queues {
		p.await(id, "done", client.MessageDone, 0)
		p.await(id, "set-aside", client.MessageFailed, 4)
		p.await(id, "retrying", client.MessageWaiting, 3)
		p.await(id, "waiting", client.MessageWaiting, 0)
		p.await(id, "cancelled", client.MessageCancelled, 0)
	}
	p.await("export-1", "interrupted", client.MessageWaiting, 1)
}

func (p instance) store(id string, jobs ...string) {
	for _, job := range jobs {
		must(p.Send(p.ctx, id, []byte(job), client.KeepOnce(id+"/"+job)))
	}
}

func (p instance) schedule(id, key string, after time.Duration) {
	must(p.Send(p.ctx, id, []byte(key), client.Schedule(key, time.Now().Add(after))))
}

// await waits until a job has this state and this number of attempts. Those of a job "retrying" must have ended.
func (p instance) await(id, job string, state client.MessageState, attempts int) {
	for ; ; time.Sleep(20 * time.Millisecond) {
		status, err := p.MessageStatus(p.ctx, id, id+"/"+job)
		if err == nil && status.State == state && status.Attempts == attempts && (job != "retrying" || status.Error != "") {
			return
		}
		if p.ctx.Err() != nil || status.Attempts > attempts && state == client.MessageWaiting {
			log.Fatalf("%s of %s: %+v, %v", job, id, status, err)
		}
	}
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
