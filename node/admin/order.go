package admin

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// OrderHeader lets a change take effect once, and never after the caller's next change to the same thing.
// Its value is CALLER:NUMBER. The number rises with each call, and stays the same in retries. Client sets it.
const OrderHeader = "Imroute-Order"

// IdempotencyKeyHeader may carry the "key" of a SendRequest or a Request in place of that field.
const IdempotencyKeyHeader = "Idempotency-Key"

// SupersededHeader is in the response to a change that was skipped. It has the caller's higher number.
const SupersededHeader = "Imroute-Superseded-By"

// WithOrder gives a change the application's own OrderHeader, such as the id of a job and its step. That
// orders the changes of different processes and machines. Use the context for one call and its retries.
func WithOrder(ctx context.Context, caller string, number uint64) context.Context {
	return context.WithValue(ctx, orderKey{}, callOrder{caller: caller, number: number})
}

type orderKey struct{}

type callOrder struct {
	caller    string
	number    uint64
	successor *uint64 // receives SupersededHeader; may be nil
}

// numbering gives a Client's changes rising numbers. They follow the clock, so that they also rise from
// one process to the next.
type numbering struct {
	caller string

	mu   sync.Mutex
	last uint64
}

func newNumbering(name string) *numbering {
	sum := sha256.Sum256([]byte(cmp.Or(name, rand.Text())))
	return &numbering{caller: fmt.Sprintf("%x", sum[:12])}
}

func (n *numbering) next() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.last = max(n.last+1, uint64(time.Now().UnixNano()))
	return n.last
}

// catchUp reports whether a number is from the future, and then continues after it.
func (n *numbering) catchUp(number uint64) (wasAhead bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	wasAhead = number > max(n.last, uint64(time.Now().UnixNano()))
	n.last = max(n.last, number)
	return wasAhead
}

// inOrder is each, with one number for all attempts of a change. After the clock was set back, an earlier
// process has left a higher number. The change was skipped then, and is made again. So is a deletion that
// a concurrent call has overtaken; if that keeps happening, it goes without a number.
func (c *Client) inOrder(ctx context.Context, k call, attempt func(context.Context, string) error) error {
	ordered := k.ordered || k.method == http.MethodPut || k.method == http.MethodDelete
	if !ordered || ctx.Value(orderKey{}) != nil {
		return c.each(ctx, k, attempt)
	}
	const rounds = 4
	for range rounds {
		var successor uint64
		order := callOrder{caller: c.order.caller, number: c.order.next(), successor: &successor}
		err := c.each(context.WithValue(ctx, orderKey{}, order), k, attempt)
		refusal, refused := errors.AsType[*Error](err)
		overtaken := successor != 0 && k.method == http.MethodDelete && refused && refusal.Status == StatusConflict
		if !c.order.catchUp(successor) && !overtaken {
			return err
		}
	}
	return c.each(ctx, k, attempt)
}

// exchange sends a request with the order of its context.
func (c *Client) exchange(req *http.Request) (*http.Response, error) {
	order, ordered := req.Context().Value(orderKey{}).(callOrder)
	if !ordered || req.Method == http.MethodGet {
		return c.http.Do(req)
	}
	req.Header.Set(OrderHeader, fmt.Sprintf("%s:%d", order.caller, order.number))
	resp, err := c.http.Do(req)
	if err == nil && order.successor != nil {
		*order.successor, _ = strconv.ParseUint(resp.Header.Get(SupersededHeader), 10, 63) // 0 if there is none
	}
	return resp, err
}
