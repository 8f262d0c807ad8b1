package durable

import (
	"context"
	"encoding/json/v2"
	"errors"
	"reflect"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// Try runs a method as a turn of an id would, but without a cluster, for tests. If the method succeeds, Try changes state, and
// returns the reply and what the turn has sent. Turn.Context has the values of ctx.
func Try[S, A, R any](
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
	t := newTurn(ctx, id, &client.Message{From: "test", ID: wire.MessageID{Instance: wire.NewID(), Counter: 1}}, c)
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
