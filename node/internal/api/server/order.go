package server

import (
	"strconv"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/idempotency"
)

const maxCallerName = 128

// handleInOrder runs the route's handler, with the stamp of the request if it has one.
func (r *request) handleInOrder() (any, error) {
	values := r.Header.Values(admin.OrderHeader)
	if len(values) == 0 {
		return r.rt.handle(r)
	}
	stamp, valid := parseOrder(values[0])
	if !valid || len(values) > 1 {
		return nil, badRequest("header %s is %.160q: want one CALLER:NUMBER", admin.OrderHeader, strings.Join(values, ", ")).
			WithHint("give a name of 1 to %d bytes and a number from 1 to 2^63-1, as in job-17:2", maxCallerName)
	}
	call := idempotency.NewCall(stamp)
	r.ctx = idempotency.With(r.ctx, call)
	out, err := r.rt.handle(r)
	if successor := call.Successor(); successor != 0 {
		r.w.Header().Set(admin.SupersededHeader, strconv.FormatUint(successor, 10))
		r.note("superseded_by", successor)
	}
	return out, err
}

// parseOrder reads the value of admin.OrderHeader. The name may have colons itself.
func parseOrder(value string) (_ wire.Stamp, valid bool) {
	colon := strings.LastIndexByte(value, ':')
	caller := strings.TrimSpace(value[:max(colon, 0)])
	number, err := strconv.ParseUint(strings.TrimSpace(value[colon+1:]), 10, 63)
	if caller == "" || len(caller) > maxCallerName || err != nil || number == 0 {
		return wire.Stamp{}, false
	}
	return wire.Stamp{Caller: wire.Stamp{}.Key(caller), Number: number}, true
}
