package durable

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"reflect"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// Trial sets what a Turn reports in a test.
type Trial struct {
	From    string    // default "test"
	Now     time.Time // default time.Now
	Attempt int       // of a job; 0 stands for a call
}

// Try runs a method as a turn of an id would, but without a cluster, for tests. If the method succeeds, Try changes state, and
// returns the reply and what the turn has sent. Turn.Context has the values of ctx.
func Try[S, A, R any](
	ctx context.Context, id string, state *S, method func(*S, *Turn, A) (R, error), arg A,
) (R, []Sent, error) {
	return Trial{}.Try(ctx, id, state, method, arg)
}

// Try is the function Try with the values of the Trial.
func (trial Trial) Try[S, A, R any](
	ctx context.Context, id string, state *S, method func(*S, *Turn, A) (R, error), arg A,
) (reply R, _ []Sent, _ error) {
	c, err := callOf(nil, id, method, arg)
	if err != nil {
		return reply, nil, err
	}
	methods, _ := methodsOf(reflect.TypeFor[S]()) // callOf has checked them
	stored, err := json.Marshal(state, lenient)
	if err != nil {
		return reply, nil, err
	}
	m := &client.Message{From: cmp.Or(trial.From, "test"), ID: wire.MessageID{Instance: wire.NewID(), Counter: 1}, Attempt: trial.Attempt}
	t := newTurn(ctx, id, m, c)
	t.now = trial.Now
	changed, encoded, err := methods.run(t, c, storedState{json: stored})
	if failed, ofMethod := errors.AsType[*methodError](err); ofMethod {
		err = failed.error
	}
	if err != nil {
		return reply, nil, err
	}
	next, err := methods.decode(changed)
	if err != nil {
		return reply, nil, err
	}
	*state = *next.value.Interface().(*S)
	err = json.Unmarshal(encoded, &reply, lenient)
	return reply, t.sent, err
}
