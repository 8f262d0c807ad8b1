package server

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/api"
)

// StartNode starts a cluster of one node. connect logs a client in there, and has it join groups.
var StartNode func(testing.TB) (_ *api.Service, connect func(client wire.ClientID, groups ...string))

// stub is the gate of a server under test, and decides what the routes do:
//
//   - With the zero value, a route reads its request and answers the zero value of its result type. That is
//     for tests of the server itself, such as its limits. After filled, each field of a result has a value.
//   - After withService, the handlers run and call a real node.
//   - After withoutService, the handlers run, and one that calls the service panics, which gives status 500.
type stub struct {
	levelErr       error
	ready, rollout admin.Readiness
	checkKey       func(key string) (api.Key, bool) // nil: there are no keys
	catchUp        func(ctx context.Context, key string) error

	runHandlers, fillResults bool
	service                  *api.Service
	connect                  func(client wire.ClientID, groups ...string)
	handlers                 map[string]handler // replace those of the routes with these ids
	watch                    func(ctx context.Context, q admin.WatchQuery, emit func(admin.RouteEvent) error) error

	mu     sync.Mutex
	onCall func(ctx context.Context) error // guarded by mu; if set, runs in each call
	err    error                           // guarded by mu: what each call returns
	calls  int                             // guarded by mu
	lastID string                          // guarded by mu: of the route that was called last
	lastIn any                             // guarded by mu: its body, or the arguments of a stream
}

func filled(b *stub) *stub {
	b.fillResults = true
	return b
}

func withService(t testing.TB) *stub {
	b := withoutService()
	b.service, b.connect = StartNode(t)
	return b
}

func withoutService() *stub { return &stub{runHandlers: true} }

func (b *stub) Ready() admin.Readiness                      { return b.ready }
func (b *stub) ReadyForRollout() admin.Readiness            { return b.rollout }
func (b *stub) CheckLevel(context.Context) error            { return b.levelErr }
func (b *stub) Superseded() string                          { return "" }
func (b *stub) Throttle()                                   {}
func (b *stub) ConfirmCaller(context.Context, string) error { return nil }
func (b *stub) CheckToken(token string) bool                { return token == testToken }

func (b *stub) CheckKey(key string) (api.Key, bool) {
	if b.checkKey == nil {
		return api.Key{}, false
	}
	return b.checkKey(key)
}

func (b *stub) KeyCatchUp(ctx context.Context, key string) error {
	if b.catchUp == nil {
		return nil
	}
	return b.catchUp(ctx, key)
}

// install replaces the handlers of a server that is not open yet.
func (b *stub) install(s *Server) {
	streams := b.streams()
	for i := range s.routes {
		rt := &s.routes[i]
		if h, ok := b.handlers[rt.id]; ok {
			rt.handler = h
		} else if b.runHandlers || rt.open {
			continue
		} else if h, ok := streams[rt.id]; ok {
			rt.handler = h
		} else if rt.handle != nil {
			rt.handle = b.answer
		}
	}
}

func (b *stub) answer(r *request) (any, error) {
	in := reflect.New(cmp.Or(r.rt.in, reflect.TypeFor[struct{}]()))
	if err := r.prepare(in.Interface()); err != nil {
		return nil, err
	}
	return b.resultOf(r.rt), b.called(r.ctx, r.rt.id, in.Elem().Interface())
}

func (b *stub) resultOf(rt *route) any {
	out := reflect.New(rt.out).Elem()
	if b.fillResults {
		fill(out, new(uint64))
	}
	return out.Interface()
}

const testBackup = "a backup"

// streams returns the real handlers of streams, around functions that stand for the service.
func (b *stub) streams() map[string]handler {
	return map[string]handler{
		"watchRoutes": watch(func(_ *api.Service, ctx context.Context, q admin.WatchQuery, emit func(admin.RouteEvent) error) error {
			if err := b.called(ctx, "watchRoutes", q); err != nil {
				return err
			}
			if b.watch == nil {
				<-ctx.Done()
				return nil
			}
			return b.watch(ctx, q, emit)
		}),
		"traceClient": traceClient(func(_ *api.Service, ctx context.Context, c wire.ClientID, emit func(admin.TraceStep) error) error {
			if err := b.called(ctx, "traceClient", c); err != nil {
				return err
			}
			return emit(admin.TraceStep{Event: admin.EventHeartbeat})
		}),
		"getBackup": download(func(_ *api.Service, ctx context.Context) (io.ReadCloser, int64, error) {
			return io.NopCloser(strings.NewReader(testBackup)), int64(len(testBackup)), b.called(ctx, "getBackup", nil)
		}),
		"restoreBackup": upload(func(_ *api.Service, ctx context.Context, backup io.Reader, replace bool) error {
			all, err := io.ReadAll(backup)
			return cmp.Or(b.called(ctx, "restoreBackup", []any{string(all), replace}), err)
		}),
	}
}

func (b *stub) called(ctx context.Context, id string, in any) error {
	b.mu.Lock()
	b.calls++
	b.lastID, b.lastIn = id, in
	err, on := b.err, b.onCall
	b.mu.Unlock()
	if on != nil {
		return cmp.Or(on(ctx), err)
	}
	return err
}

func (b *stub) last() (id string, in any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.lastID, b.lastIn
}

func (b *stub) count() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.calls
}

func (b *stub) fail(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.err = err
}

// fill gives every field of v a value other than zero, different from its neighbours. 64-bit
// numbers get values that a float could not hold.
func fill(v reflect.Value, n *uint64) {
	*n++
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n)
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			v.Set(reflect.ValueOf(time.Unix(1_800_000_000+int64(*n), 0).UTC()))
			return
		}
		for _, field := range v.Fields() {
			fill(field, n)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		for i := range 2 {
			fill(v.Index(i), n)
		}
	case reflect.Array:
		for i := range v.Len() {
			fill(v.Index(i), n)
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range 2 {
			k, e := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			fill(k, n)
			fill(e, n)
			v.SetMapIndex(k, e)
		}
	case reflect.String:
		v.SetString(fmt.Sprintf("text-%d <é/%%>", *n))
		if v.Type() == reflect.TypeFor[admin.JSON]() {
			v.SetString(fmt.Sprintf(`{"n":%d}`, *n))
		}
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Uint64:
		v.SetUint(1<<63 + *n)
	case reflect.Uint16, reflect.Uint32:
		v.SetUint(*n)
	case reflect.Int32:
		v.SetInt(-int64(*n))
	case reflect.Uint8:
		v.Set(reflect.ValueOf(wire.ToGroup))
	default:
		panic("fill: " + v.Type().String())
	}
}
