package coordinator

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/work"
	"imroute/node/internal/routing/quorum"
	"imroute/node/internal/store"
	"imroute/node/internal/store/writerconn"
)

// prover finds out what a reply must contain, so that no node serves a text whose recall or
// deletion was answered before the question. Questions share a proof that begins after them.
type prover struct {
	k       *Coordinator
	waiting work.Queue[chan<- proof]
	confirm *quorum.Confirmer // used while this node writes
}

// proof says where a current reply can be found.
type proof struct {
	last store.At // a copy that has this change is current
	err  error
}

// proofWait bounds one attempt. The next one may find another writer.
const proofWait = time.Second

func (p *prover) init(k *Coordinator) {
	p.k = k
	p.waiting = work.Queue[chan<- proof]{Group: &k.group, Limit: math.MaxInt, Batch: math.MaxInt, Do: p.round}
	p.confirm = quorum.NewConfirmer(k.ctx, quorum.ConfirmConfig{
		Self: k.cfg.Self, Group: p, Peers: k.cfg.Quorum, Call: wire.CallStoreTerm, Timeout: proofWait, Took: func(time.Duration) {},
	})
	k.cfg.Mesh.Handle(wire.CallStoreLast, wire.Answer(whileOpen(k, p.handleLast)))
	k.cfg.Mesh.Handle(wire.CallStoreTerm, wire.Answer(whileOpen(k, p.handleTerm)))
}

// Term and Voters implement quorum.Group. Only writing asks for a confirmation, and it has found a copy.
func (p *prover) Term() (uint64, bool) {
	now := p.k.driver.Election().Leadership()
	return now.Term, now.Leading
}

func (p *prover) Voters() ([]wire.NodeID, error) { return p.k.driver.Election().Voters() }

// Read answers a question. The reply reflects every op that any node answered before the call. If
// this node cannot prove that within some seconds, the error is wire.Unavailable.
func (k *Coordinator) Read(ctx context.Context, q store.Question) (store.Reply, error) {
	return k.read(ctx, store.QueryOf(q))
}

// ReadPosition returns the store's last change, or 0 in a cluster without a store.
func (k *Coordinator) ReadPosition(ctx context.Context) (store.At, error) {
	if !k.driver.Exists() {
		return 0, nil
	}
	last, err := k.lastChange(ctx)
	if err != nil {
		return 0, cmp.Or(k.driver.Mismatch(), notCurrent(err))
	}
	return last, nil
}

// read is Read for a query.
func (k *Coordinator) read(ctx context.Context, q store.Query) (store.Reply, error) {
	r, _, err := k.readProven(ctx, q)
	return r, err
}

// readProven is Read. It also returns the writer's last change at some moment during the call,
// which the reply's state has.
func (k *Coordinator) readProven(ctx context.Context, q store.Query) (r store.Reply, last store.At, err error) {
	err = k.reads.Repeat(ctx, defaultTimeout, func() (final bool, err error) { // longer than an election
		r, last, err = k.readOnce(ctx, q)
		return err != nil && k.driver.Mismatch() != nil, err
	})
	if err != nil {
		return store.Reply{}, 0, cmp.Or(k.driver.Mismatch(), notCurrent(err))
	}
	return r, last, nil
}

func notCurrent(cause error) *wire.Error {
	text := "the writer did not answer in time"
	if !errors.Is(cause, context.DeadlineExceeded) {
		text = wire.ErrorOf(plain(cause), wire.Unavailable).Text
	}
	return wire.Errorf(wire.Unavailable, "this node cannot read the current state of the stored conversations: %.500s", text)
}

func (k *Coordinator) readOnce(ctx context.Context, q store.Query) (store.Reply, store.At, error) {
	var p proof
	if k.driver.Mismatch() == nil && k.driver.Exists() { // otherwise ask has the answer
		p = k.prover.prove(ctx)
	}
	if p.err != nil {
		return store.Reply{}, 0, p.err
	}
	r, err := k.ask(ctx, q, p.last, false)
	return r, p.last, err
}

// prove waits for the next round.
func (p *prover) prove(ctx context.Context) proof {
	result := make(chan proof, 1)
	if err := p.waiting.Add(result); err != nil {
		return proof{err: err}
	}
	select {
	case found := <-result:
		return found
	case <-ctx.Done():
		return proof{err: context.Cause(ctx)}
	}
}

func (p *prover) round(waiting []chan<- proof) {
	found := p.askWriter()
	for _, result := range waiting {
		result <- found
	}
}

func (p *prover) askWriter() proof {
	k, writer := p.k, p.k.writerConn.Writer()
	if writer == 0 {
		return proof{err: errNoWriter}
	}
	ctx, cancel := context.WithTimeout(k.ctx, 2*proofWait)
	defer cancel()
	ctx, stop := k.WhileWriter(ctx, writer)
	defer stop()
	var last store.At
	err := k.cfg.Quorum.Ask(ctx, writer, wire.CallStoreLast, lastCall{k.Term()}, &last)
	return proof{last: last, err: err}
}

// handleLast returns the last change, once a majority has confirmed that this node still writes.
// That takes at most one round trip and no disk.
func (p *prover) handleLast(ctx context.Context, from wire.NodeID, q *lastCall) (*store.At, error) {
	c, err := p.writing(writerconn.WithWitness(ctx, writerconn.Witness{Node: from, Term: q.Term}), true)
	if err != nil {
		return nil, err
	}
	return new(c.Last()), nil
}

// writing returns this node's copy if the node writes. With proven, a majority must confirm that.
func (p *prover) writing(ctx context.Context, proven bool) (store.Storage, error) {
	c := p.k.driver.Storage()
	if c == nil {
		return nil, errNoWriter
	}
	term, err := p.k.writer.lead(c)
	if err == nil && proven && !p.witnessed(ctx, term) {
		err = p.confirm.Confirm(ctx, term)
	}
	if err != nil {
		return nil, wire.ErrorOf(err, wire.Unavailable)
	}
	return c, nil
}

// handleTerm returns this voter's term in the Raft group that elects the writer.
func (p *prover) handleTerm(_ context.Context, _ wire.NodeID, q *wire.ConfirmRequest) (*wire.ConfirmReply, error) {
	group := p.k.driver.Election()
	if group == nil {
		return nil, wire.Errorf(wire.Unavailable, "this node has no replica of the stored conversations")
	}
	return &wire.ConfirmReply{Nonce: q.Nonce, Term: group.Term()}, nil
}
