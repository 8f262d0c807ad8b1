package coordinator

import (
	"cmp"
	"context"
	"errors"
	"log/slog"

	"imroute/mesh/wire"
	"imroute/node/internal/base/nostore"
	"imroute/node/internal/store"
)

// readNext is read for catchUp. Only the first read of an attempt waits among the other syncs.
func (r *Reader) readNext(first bool, since store.At, limit int) error {
	if !first {
		ctx, cancel := context.WithTimeout(r.k.ctx, defaultTimeout)
		defer cancel()
		return r.read(ctx, cancel, since, limit, false)
	}
	ctx, done, err := r.k.admit(r.k.admission.syncs)
	if err != nil {
		r.reached(since, true)
		return r.recordFailure(err)
	}
	return r.read(ctx, done, since, limit, true)
}

// read passes on what the store has behind a change. answered is called when the store has answered.
func (r *Reader) read(ctx context.Context, answered func(), since store.At, limit int, first bool) error {
	removed, stop := r.watchRemovals()
	defer stop()
	known := r.k.position.Load()
	r.beginRead()
	upsets, joins := r.upsets.Load(), r.selfMade.joinsSoFar()
	reviews := first || upsets != r.reviewed
	reply, proven, err := r.ask(ctx, since, limit, reviews)
	answered()
	if err == nil && reviews {
		r.selfMade.replace(reply.SelfMade, joins)
		if err = r.recordFailure(r.askConsents("")); err == nil {
			r.reviewed = upsets
		}
	}
	if err != nil {
		r.reached(since, true)
		return err
	}
	if reply.Void {
		r.forgetPosition()
		if again, err := r.reset(since, reply.At); again || err != nil {
			return err
		}
	}
	if r.whole == 0 { // only the first answer to a sync may leave out old messages
		r.whole = store.At(cmp.Or(max(known, uint64(proven)), r.k.position.Load(), 1))
	}
	news := r.followReply(&reply)
	for _, span := range reply.Spans {
		news = r.followFormer(span.Group, span.Until) || news
	}
	if news { // a change of such a group may have come in between, so ask again
		r.reached(since, true)
		return nil
	}
	r.awaitVisits(reply.At)
	passed, err := r.passReply(&reply, removed, upsets)
	switch {
	case err == nil:
		r.reached(reply.At, reply.More)
	case errors.Is(err, errOutdated):
		r.reached(max(since, passed), true)
	default:
		r.reached(max(since, passed), true)
		return err
	}
	return nil
}

// reached records that the client has every change up to at. With more, the store must be asked again.
func (r *Reader) reached(at store.At, more bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.at, r.missed = at, r.missed || more
}

// ask asks what the device has missed. The results are those of readProven.
func (r *Reader) ask(ctx context.Context, since store.At, limit int, selfMade bool) (store.Reply, store.At, error) {
	id := r.s.Client()
	q := store.DeviceQuery{Tenant: id.Tenant, User: id.User(), Since: since, Limit: limit, Whole: r.whole, Groups: true}
	q.Joined, q.Backlog, q.SelfMade = true, true, selfMade
	if r.fresh {
		q.Begun = r.whole
		if since == 0 {
			q.Begun = store.NotBegun
		}
	}
	reply, proven, err := r.k.readSince(ctx, q, since)
	return reply, proven, r.recordFailure(err)
}

// recordFailure logs and returns the error of a read, if there is one. It returns errEnded instead if the session has ended.
func (r *Reader) recordFailure(err error) error {
	if err == nil {
		return nil
	}
	select {
	case <-r.s.Fenced():
		return errEnded
	default:
	}
	r.k.log.Write(slog.LevelWarn, "sync", "a client waits for the messages that it missed; trying again",
		"client", r.s.Client().String(), "err", err)
	return err
}

// readSince is readProven for a query that continues at since, a position that a client has saved.
// Reply.Void is also set if the position is ahead of the store. The reply's At is then below since.
func (k *Coordinator) readSince(ctx context.Context, q store.Query, since store.At) (store.Reply, store.At, error) {
	if since > 0 && !k.driver.Exists() {
		// This node's table may lag behind. An empty Renew changes nothing, and finds the store.
		if _, err := k.DoAll(ctx, defaultTimeout, store.Renewal{}.Op()); err != nil {
			if nostore.Built {
				return store.Reply{}, 0, err
			}
			return store.Reply{}, 0, errNoWriter
		}
	}
	r, proven, err := k.readProven(ctx, q)
	r.Void = r.Void || r.At < since
	return r, proven, err
}

// fetch gives the client a page of a conversation.
func (r *Reader) fetch(f *wire.Frame) {
	at, err := r.passPage(f)
	if !errors.Is(err, errEnded) {
		r.result(f.ID, at, err)
	}
}

func (r *Reader) passPage(f *wire.Frame) (store.At, error) {
	if f.Kind == wire.ToGroup && !r.mayRead(f.To) {
		return 0, wire.Errorf(wire.Forbidden, "this client may not join group %q, so it may not read it", f.To)
	}
	removed, stop := r.watchRemovals()
	defer stop()
	ctx, done, err := r.k.admit(r.k.admission.queries)
	if err != nil {
		return 0, err
	}
	q := queryOf(r.s, f)
	reply, err := r.k.read(ctx, q)
	done()
	if err != nil {
		return 0, err
	}
	if len(reply.Heads) == 0 && f.Kind == wire.ToGroup {
		return 0, wire.Errorf(wire.Forbidden, "only members can read the messages of a group: join it with keep")
	}
	for i := range reply.Changes {
		if err := r.queueStored(&reply.Changes[i], removed, f.ID); err != nil {
			return 0, err
		}
	}
	return reply.At, nil
}

// queryOf returns what a fetch asks for.
func queryOf(s Session, f *wire.Frame) store.Query {
	id, with := s.Client(), store.AddressOf(f.Kind, f.To)
	if f.RefsOf != 0 {
		return store.RefsQuery{Tenant: id.Tenant, User: id.User(), With: with, Seq: store.Seq(f.RefsOf)}
	}
	return store.PageQuery{
		Tenant: id.Tenant, User: id.User(), With: with,
		Before: store.Seq(f.Before), After: store.Seq(f.After), Forward: f.First != 0, Limit: cmp.Or(int(f.Limit), usualLimit),
	}
}
