package durable

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/transport/handover"
)

var retryPauses = backoff.Policy{First: 20 * time.Millisecond, Max: time.Second, Jitter: backoff.Below}

// Call runs a method of an id, and returns its reply. It waits through a failover, for 20 s unless ctx or client.WithTimeout
// gives it up to a minute, and the turn is stored at most once. If the method has failed, errors.Is finds the error that it has
// returned, and those that this wraps, by their texts.
//
// After client.ErrTimeout or ErrUnknown, the turn may have been stored. To retry then, give each attempt the same client.KeepOnce
// key. A key has one outcome, so its retries also get the method's error, unless that is from client.RetryAfter.
//
// A method, and each goroutine that it starts, may call other ids to read. To change one, it uses Turn.Send, which is a part of
// its own turn.
func Call[S, A, R any](
	ctx context.Context, n hold.IDs, id string, method func(*S, *Turn, A) (R, error), arg A, opts ...client.SendOption,
) (reply R, _ error) {
	c, err := callOf(n, id, method, arg, opts...)
	if err != nil {
		return reply, err
	}
	if c.Callers = callersOf(ctx); slices.Contains(c.Callers, id) {
		return reply, wire.Errorf(wire.BadRequest, "%s calls %s, and would wait for itself: call the method directly, or use Turn.Send",
			strings.Join(c.Callers, " calls "), id)
	}
	answer, err := request(ctx, n, id, c, opts)
	switch {
	case errors.Is(err, client.ErrOffline):
		return reply, fmt.Errorf("%w: no kind that has been declared matches %q", err, id)
	case errors.Is(err, client.ErrTimeout) && len(c.Callers) > 0:
		return reply, fmt.Errorf("%w (if %q was calling this id meanwhile, each has waited for the other: use Turn.Send)", err, id)
	case err != nil:
		return reply, errorOf(err)
	}
	if err := json.Unmarshal(answer, &reply, lenient); err != nil {
		return reply, fmt.Errorf("%w: %s of %q has succeeded, but its reply is not a %T: %w", client.ErrUnknown, c.Method, id, reply, err)
	}
	return reply, nil
}

// request sends a call again while its id has no holder, or has lost it. A retry without a key names the first attempt, under
// which the id stores the reply of each of them. The id stores nothing of a first attempt that changes nothing. So the cluster must
// not repeat that one, or a duplicate could change the state after the caller has had another answer.
func request(ctx context.Context, n hold.IDs, id string, c *call, opts []client.SendOption) ([]byte, error) {
	if deadline, ok := ctx.Deadline(); ok && client.TimeoutOf(opts...) == 0 && time.Until(deadline) > handover.CallTimeout {
		opts = append(slices.Clip(opts), client.WithTimeout(min(time.Until(deadline), wire.MaxTimeout)))
	}
	if c.Once = !client.HasKey(opts...); c.Once {
		opts = append(slices.Clip(opts), client.AtMostOnce())
	}
	end := time.Now().Add(cmp.Or(client.TimeoutOf(opts...), handover.CallTimeout))
	var inDoubt error
	for try := 0; ; try++ {
		payload, err := c.payload()
		if err != nil {
			return nil, err
		}
		reply, err := n.Request(ctx, client.ToClient(id), payload, opts...)
		switch _, isFault := errors.AsType[*client.Fault](err); {
		case err == nil || isFault:
			return reply.Payload, err
		case errors.Is(err, client.ErrUnknown):
			if inDoubt = err; c.Once {
				c.First = cmp.Or(c.First, reply.ID)
			}
		case errors.Is(err, client.ErrTimeout):
			return nil, err
		case !errors.Is(err, client.ErrUnavailable):
			return nil, cmp.Or(inDoubt, err)
		}
		pause := retryPauses.Pause(try)
		left := time.Until(end) - pause
		if left < retryPauses.First || !clock.Sleep(ctx, pause) {
			return nil, cmp.Or(inDoubt, err)
		}
		opts = append(slices.Clip(opts), client.WithTimeout(left))
	}
}

// Send stores a job that runs a method of an id, and returns without waiting for that. The jobs of an id run in order, and each
// is stored as one turn. A job whose method fails is tried again, and later ones wait: see client.Permanent and
// client.RetryAfter. The options are those of a stored message, such as client.KeepOnce and client.Schedule.
//
// Send refuses a method and the goroutines that it starts, because the job would stay if the turn failed. Use Turn.Send there.
func Send[S, A, R any](
	ctx context.Context, n hold.IDs, id string, method func(*S, *Turn, A) (R, error), arg A, opts ...client.SendOption,
) error {
	if callersOf(ctx) != nil {
		return wire.Errorf(wire.BadRequest, "a method and its goroutines must use Turn.Send, so that the job is sent once, with the new state")
	}
	c, err := callOf(n, id, method, arg, opts...)
	if err != nil {
		return err
	}
	payload, err := c.payload()
	if err == nil {
		_, err = n.Send(ctx, id, payload, append([]client.SendOption{client.OnlyToKind()}, opts...)...)
	}
	return err
}
