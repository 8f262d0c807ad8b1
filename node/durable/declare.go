package durable

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/transport/handover"
)

// None is the argument or the reply of a method that needs none.
type None = struct{}

// Declare offers to run the ids with a pattern, such as "wallet-*", until the instance stops. The state of each is an S, and
// begins as its zero value. Each exported method of the form
//
//	func (s *S) Name(t *Turn, arg A) (R, error)
//
// can be called. Declare refuses types with a field that JSON would lose. So pass what the methods need, such as the client of
// an outside service, as values of ctx: Turn.Context has them. Each change can set other fields of the kind, such as Public.
func Declare[S any](ctx context.Context, n hold.Instance, pattern string, changes ...func(*hold.Kind)) error {
	methods, err := methodsOf(reflect.TypeFor[S]())
	if err != nil {
		return fmt.Errorf("declaring %q: %w", pattern, err)
	}
	kind := hold.Kind{Pattern: pattern, Sync: &hold.Sync{}, Rebalance: true}
	for _, change := range changes {
		change(&kind)
	}
	if kind.Open != nil || kind.SelfHeld {
		return wire.Errorf(wire.BadRequest, "declaring %q: package durable opens the ids, so leave Open and SelfHeld out", pattern)
	}
	values := context.WithoutCancel(ctx)
	kind.Open = func(ctx context.Context, h *hold.Held) (hold.Handler, error) {
		state, err := h.Load(ctx)
		id := &openID{methods: methods, instance: n, held: h, values: values, state: storedState{json: state}}
		id.claimMark()
		return hold.Handler{Message: id.handle}, err
	}
	if err := n.Declare(ctx, kind); err != nil {
		return err
	}
	noteDeclared(n, kind.Pattern, methods.state)
	return nil
}

// openID is an id that this instance holds. It keeps the state only as JSON, and each turn gets a new value from that. So an
// error needs no rollback, and a method finds the same value whether or not the id has moved since its last turn.
type openID struct {
	methods  *methodSet
	instance hold.IDs
	held     *hold.Held
	values   context.Context // of Declare
	state    storedState
	chain    *latestChain
}

func (id *openID) handle(m client.Message) {
	c, err := parseCall(m.Payload)
	if err == nil && c.Kind.Type != "" {
		_, err = checkRecipient(id.instance, id.held.ID().ID, c.Kind)
	}
	if err != nil {
		m.Refuse(client.Permanent(err))
		return
	}
	if c.First != (wire.MessageID{}) && id.held.SkipRetry(m, c.First) {
		return
	}
	t := newTurn(withValues{m.Context(), id.values}, id.held.ID().ID, &m, c)
	t.instance = id.instance
	state, reply, err := id.run(t, c)
	changes := len(t.sent) > 0 || !bytes.Equal(state.json, id.state.json)
	hasOtherAttempts := m.Key != 0 || c.First != (wire.MessageID{}) // one may still arrive, and must find this outcome
	switch {
	case (hasOtherAttempts || !c.Once) && isFinal(err, &m):
		_ = id.held.Decline(m, id.state.json, refusalOf(err, &m)) // after an error, the id is opened again
	case err != nil:
		m.Refuse(refusalOf(err, &m))
	case changes && len(c.Callers) > 0 && m.Key == 0:
		m.Refuse(errChangeFromTurn(c))
	case !changes && !hasOtherAttempts:
		id.state = state
		m.Reply(reply)
	case id.held.Commit(m, state.json, replyToStore(reply, &m), t.outgoing()...) == nil: // after an error, the id is opened again
		id.state = state
	}
}

// run tells the caller of a panic. Package hold recovers from it, and logs its value, which is not for users.
func (id *openID) run(t *Turn, c *call) (state storedState, reply []byte, err error) {
	returned := false
	defer func() {
		if !returned {
			t.message.Refuse(fmt.Errorf(`the method %s of %q has panicked, so nothing was stored. `+
				`Its instance has logged the stack as "a handler panicked"`, c.Method, t.id))
		}
	}()
	id.chain.Store(t.chain)
	state, reply, err = id.methods.run(t, c, id.state)
	returned = true
	return state, reply, err
}

// isFinal reports whether an error is the outcome of all attempts at a request. Only a key can outlast one Call, so only then
// may a method leave the outcome open.
func isFinal(err error, m *client.Message) bool {
	_, ofMethod := errors.AsType[*methodError](err)
	return ofMethod && (m.Key == 0 || !errors.Is(err, handover.ErrTemporary))
}

// replyToStore leaves out the reply to a program's job, for which nobody waits.
func replyToStore(reply []byte, m *client.Message) []byte {
	if m.At != 0 && m.Seq == 0 {
		return nil
	}
	return reply
}

func errChangeFromTurn(c *call) error {
	return fmt.Errorf("%s would change this id, and is called by a method of %q or by its goroutine, whose turn may fail or run again. "+
		"Use Turn.Send, or accept that with the option client.KeepOnce(t.Key())", c.Method, c.Callers[len(c.Callers)-1])
}

// withValues is a context that also has the values of another one.
type withValues struct {
	context.Context

	values context.Context
}

func (c withValues) Value(key any) any {
	return cmp.Or(c.Context.Value(key), c.values.Value(key))
}

// refusalOf gives the error of a request the number by which its caller recognizes it.
func refusalOf(err error, m *client.Message) error {
	failed, ofMethod := errors.AsType[*methodError](err)
	if !ofMethod {
		return err
	}
	if _, isFault := errors.AsType[*client.Fault](failed.error); m.At != 0 || isFault && !isOfCall(failed.error) {
		return failed.error
	}
	return &client.Fault{Code: faultOf(failed.error), Text: failed.Error()}
}
