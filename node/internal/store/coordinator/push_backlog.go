package coordinator

import (
	"cmp"
	"context"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

const (
	pushStep         = 100      // users whose events are made between two looks for new messages
	pushBacklogBytes = 32 << 20 // from here on, new messages wait in the store
	recipientBytes   = 64       // what each absent recipient of a message adds to them
)

// pushBacklog has the messages with many absent recipients who still need their events. The messages take turns,
// so each delays the others only by a step. Each user gets all waiting messages at once, in their order.
type pushBacklog struct {
	jobs    []*pushJob
	waiting map[wire.ClientID][]*store.Change
	bytes   int
}

type pushJob struct {
	message store.Change
	users   []wire.ClientID // that have not had their turn
	bytes   int
}

// add takes a message, which is the latest one for each of the users.
func (b *pushBacklog) add(m *store.Change, users []wire.ClientID) {
	if b.waiting == nil {
		b.waiting = map[wire.ClientID][]*store.Change{}
	}
	job := &pushJob{message: *m, users: users, bytes: store.Size(m) + recipientBytes*len(users)}
	for _, user := range users {
		b.waiting[user] = append(b.waiting[user], &job.message)
	}
	b.jobs, b.bytes = append(b.jobs, job), b.bytes+job.bytes
}

// take removes the messages that wait for a user, and merges them with others.
func (b *pushBacklog) take(user wire.ClientID, others []*store.Change) []*store.Change {
	all := append(b.waiting[user], others...)
	delete(b.waiting, user)
	slices.SortFunc(all, func(x, y *store.Change) int { return cmp.Compare(x.At, y.At) })
	return all
}

// limit lowers a position to one before all waiting messages.
func (b *pushBacklog) limit(at store.At) store.At {
	for _, job := range b.jobs {
		at = min(at, job.message.At-1)
	}
	return at
}

// busy reports whether step has something to do. last is the store's last change.
func (p *pusher) busy(last store.At) bool { return p.at < last || len(p.backlog.jobs) > 0 }

// step handles the next changes, and then a part of the backlog.
func (p *pusher) step(ctx context.Context, now time.Duration) error {
	b := &p.backlog
	if b.bytes < pushBacklogBytes {
		if err := p.follow(ctx, now); err != nil {
			return err
		}
	}
	for notified := 0; notified < pushStep && len(b.jobs) > 0; {
		job := b.jobs[0]
		for ; notified < pushStep && len(job.users) > 0; job.users = job.users[1:] {
			if waiting := b.waiting[job.users[0]]; len(waiting) == 0 || waiting[0].At > job.message.At {
				continue // the user has got it with another message
			}
			if err := p.notify(ctx, job.users[0], nil); err != nil {
				return err
			}
			notified++
		}
		b.jobs[0], b.jobs = nil, b.jobs[1:]
		if len(job.users) > 0 {
			b.jobs = append(b.jobs, job)
		} else {
			b.bytes -= job.bytes
		}
	}
	return p.flush()
}
