package hold

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"net"
	"net/http"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/transport/handover"
	"imroute/raftfsm"
)

// Kind describes the ids with a pattern, which belong to the program. The cluster records the pattern until an operator
// removes it, and no person can log in under such a name. Pattern is required, and so is either Open or SelfHeld.
type Kind struct {
	// Pattern is the beginning of the ids and a star, such as "room-*". If several patterns match an id, the longest
	// one applies. Ids with "/" match none.
	Pattern string
	// Open loads the state of an id, which the program already holds, and returns its handler. Messages and
	// streams wait until Open returns. If Open fails or panics, the cluster tries up to two other instances. If none
	// can open the id, the waiting calls fail with wire.Unavailable, and the id is free again. Only servers and back
	// ends see the error's text. ctx applies to the opening only, and ends after 30 s.
	Open func(ctx context.Context, id *Held) (Handler, error)
	// SelfHeld means that the program takes these ids itself with Hold, as a gateway does for its devices. They do not
	// start on demand, so one that nobody holds is offline. Of the other fields, only Public may be set.
	SelfHeld bool
	// Public lets every client send to the ids, so their handlers must check Message.From. The messages of one user open at
	// most a tenth of Limit. Otherwise, outside development mode, the ids accept only servers, back ends, and clients whose
	// token or ACL names them. While instances disagree, as in a rolling deploy, the kind is not public.
	Public bool
	// Sync is the default for Handler.Sync, and makes a stored message to one of an id's persistent groups open the id too.
	// A job opens its id also without Sync, whenever nobody holds it: when the job arrives, after its instance has died, and
	// after all instances were down.
	Sync *Sync
	// Idle is the time without a message, a running handler or an open stream after which an id is released.
	// Default 5 minutes; negative: never.
	Idle time.Duration
	// Limit is the maximum number of ids of this kind that this instance holds. If all instances are at their limits,
	// calls to further ids fail with wire.Overloaded. Default 10,000. While more ids have jobs than fit, each one is released
	// as soon as it has done its own, regardless of Idle. So Limit also bounds the handlers that run at once.
	Limit int
	// MaxOpening limits the calls of Open that run at once in this instance. Further ids wait, or go to other
	// instances. An Open that still runs after its context has ended does not count. Default: no limit.
	MaxOpening int
	// Rebalance moves ids to this instance when it declares the kind. The other instances release the ids that they
	// hold beyond the average, so that the next calls start those ids here. Ids with open streams stay, and a running
	// handler finishes first. One id moves before the others, as a test, and is opened at once. If this instance fails to
	// open it, no further ids are released.
	Rebalance bool
	// ShareWrites lets a busy id handle its next requests while the commits of earlier ones are being written, so that many
	// share one write. Held.Commit then returns nil before the outcome is known. Replies still leave only when the state is on
	// disk, and a failed write fails each request that came after it. Other calls that the handlers or their goroutines make in
	// the cluster block until then.
	//
	// Set it only if the handlers do nothing outside the cluster, because they may act on a state that is then lost. The ids
	// can have no Handler.Stream, HTTP or Conn. Jobs and one-way messages wait for the disk as usual.
	ShareWrites bool
}

// Instance is one process of a program: a *node.Node or a *guest.Guest.
type Instance interface {
	IDs
	// Declare offers to open ids of a kind, until the instance closes. From then on a message, a request or a
	// stream to such an id starts the id, unless it already has a holder. The cluster chooses one of the instances with
	// the fewest ids. ctx applies to the declaration only.
	//
	// The first declaration of a pattern fails with client.ErrRefused if a person has one of its names.
	Declare(ctx context.Context, k Kind) error
	// Transport returns a transport that sends each HTTP request to Handler.HTTP of the id in its URL.Host: see
	// node.Node.Transport.
	Transport() http.RoundTripper
	// List yields the ids with a prefix that are online anywhere in the cluster: see node.Node.List.
	List(ctx context.Context, prefix string) iter.Seq2[Holder, error]
	// Watch reports those ids, and then each change, until ctx ends: see node.Node.Watch.
	Watch(ctx context.Context, prefix string, report func(Event)) error

	// MessageStatus tells what has become of a message that Send has stored with this key: see node.Node.MessageStatus.
	MessageStatus(ctx context.Context, to, key string) (client.MessageStatus, error)
	// CancelMessage cancels such a message unless a handler has started it: see node.Node.CancelMessage.
	CancelMessage(ctx context.Context, to, key string) error

	// Readiness returns the handler for a readiness probe: see node.Node.Readiness.
	Readiness() http.Handler
	// Done returns a channel that is closed when the instance has ended. The program should then call Stop, and exit.
	Done() <-chan struct{}
	// Stop gives up the ids at a steady pace, and ends the instance: see node.Node.Stop.
	Stop(ctx context.Context) error
}

const (
	defaultIdle = 5 * time.Minute
	// moveWait is how long a guest's kind stays announced at a node that stops, if no other node answers.
	moveWait = 5 * time.Second
)

// kind is a Kind that this program has declared.
type kind struct {
	Kind
	program *program
	prefix  string
	moved   chan struct{} // capacity 1: see program.Move
	opening chan struct{} // one place for each running start; nil: there is no limit
	counts  kindCounts

	mu       sync.Mutex
	starting int // logins
	held     map[*Held]*time.Timer
	openers  ondemand.Openers
}

// Declare implements Instance.
func (p *program) Declare(ctx context.Context, declared Kind) error {
	k, err := p.addKind(declared)
	if err != nil {
		return err
	}
	instance, err := k.announce(ctx)
	if err != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.kinds, k.prefix)
		return fmt.Errorf("declaring %q: %w", k.Pattern, err)
	}
	p.goTask(func() { k.stayAnnounced(instance) })
	p.cfg.Host.Declared(ctx, k.prefix, k.Rebalance)
	return nil
}

func (p *program) addKind(declared Kind) (*kind, error) {
	prefix, err := ondemand.Prefix(declared.Pattern)
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case err != nil:
		return nil, err
	case declared.SelfHeld && declared.describesStarts():
		return nil, wire.Errorf(wire.BadRequest, "kind %q is SelfHeld, so its ids do not start on demand: "+
			"set only Pattern and Public, and pass Sync to Hold", declared.Pattern)
	case declared.Open == nil && !declared.SelfHeld:
		return nil, wire.Errorf(wire.BadRequest, "kind %q has no Open: add one, or set SelfHeld if the program calls Hold for these ids", declared.Pattern)
	case declared.Limit < 0:
		return nil, wire.Errorf(wire.BadRequest, "kind %q has a negative Limit", declared.Pattern)
	case declared.MaxOpening < 0:
		return nil, wire.Errorf(wire.BadRequest, "kind %q has a negative MaxOpening", declared.Pattern)
	case declared.Sync.validate() != nil:
		return nil, declared.Sync.validate()
	case p.kinds[prefix] != nil:
		return nil, wire.Errorf(wire.Refused, "this instance has already declared %q", declared.Pattern)
	}
	k := &kind{Kind: declared, program: p, prefix: prefix, moved: make(chan struct{}, 1), held: map[*Held]*time.Timer{}}
	k.Idle, k.Limit = cmp.Or(k.Idle, defaultIdle), cmp.Or(k.Limit, ondemand.DefaultLimit)
	if k.MaxOpening > 0 {
		k.opening = make(chan struct{}, k.MaxOpening)
	}
	p.kinds[prefix] = k
	return k, nil
}

// describesStarts reports whether a field is set that concerns only ids which start on demand.
func (k *Kind) describesStarts() bool {
	return k.Open != nil || k.Sync != nil || k.Idle != 0 || k.Limit != 0 || k.MaxOpening != 0 || k.Rebalance || k.ShareWrites
}

// declaration returns what the cluster is to record.
func (k *kind) declaration() raftfsm.IDKind {
	declared := raftfsm.IDKind{Prefix: k.prefix, Audience: raftfsm.Private, SelfHeld: k.SelfHeld}
	if k.Public {
		declared.Audience = raftfsm.Public
	}
	return declared
}

// announce holds an id by which the nodes find this instance.
func (k *kind) announce(ctx context.Context) (*Held, error) {
	how := login{step: handover.Offer}
	if k.program.isGuest() {
		how.step = 0 // it stays during a drain, until the guest has announced the kind at another node
	}
	return k.program.hold(ctx, ondemand.NewInstanceID(k.declaration(), k.Sync != nil), Handler{Stream: k.serve}, how)
}

// stayAnnounced replaces that id whenever it is lost or the guest moves.
func (k *kind) stayAnnounced(instance *Held) {
	ctx := k.program.accepting
	for instance != nil {
		select {
		case <-instance.Lost():
		case <-k.moved:
		case <-ctx.Done():
			return
		}
		former := instance
		withdraw := time.AfterFunc(moveWait, func() { former.letGo(handover.Release, wire.Bye) })
		instance = k.announceAgain(ctx)
		withdraw.Reset(0)
	}
}

// announceAgain returns nil only after ctx has ended.
func (k *kind) announceAgain(ctx context.Context) *Held {
	for ctx.Err() == nil {
		instance, err := k.announce(ctx)
		if err == nil || !clock.Sleep(ctx, time.Second) {
			return instance
		}
		k.program.log.Warn("a kind of id could not be announced; trying again", "name", k.Pattern, "err", err)
	}
	return nil
}

// serve answers a node.
func (k *kind) serve(_ context.Context, c net.Conn) {
	ondemand.Serve(c, func(q ondemand.Request) (reply ondemand.Reply) {
		switch {
		case k.SelfHeld: // only a node of release 0.10.0 asks, which then takes the id for offline
			reply.Code = wire.Forbidden
		case q.Start != "":
			reply = k.start(q)
		case q.ReleaseIdle:
			k.releaseIdle()
		case q.Trial:
			reply.Released = k.releaseOne()
		case q.ShedTo > 0:
			k.shed(q.ShedTo)
		}
		k.mu.Lock()
		defer k.mu.Unlock()
		reply.Load = k.starting + len(k.held)
		return reply
	})
}
