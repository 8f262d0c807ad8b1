package server

import (
	"context"
	"net/http"
	"reflect"

	"imroute/node/admin"
	"imroute/node/internal/api"
)

// handler answers a route. The functions in this file make one from a typed function, and record its
// types. So the description of a route cannot differ from what the route reads and returns.
type handler struct {
	handle func(*request) (any, error)
	stream func(*Server, *request, http.ResponseWriter) // used instead of handle; writes its own answer

	in          reflect.Type // of the JSON body; nil: the route takes no fields
	takesFile   bool         // the body is not JSON
	out         reflect.Type // of the result, or of each line of a stream; nil: the answer is not JSON
	contentType string       // of a stream
}

// result makes a handler of a function that reads the body itself.
func result[R any](f func(*request) (R, error)) handler {
	return handler{out: reflect.TypeFor[R](), handle: func(r *request) (any, error) { return f(r) }}
}

// body makes a handler of a function with a JSON body. Q is a struct, which may be empty.
func body[Q, R any](f func(*request, *Q) (R, error)) handler {
	h := result(func(r *request) (none R, _ error) {
		q := new(Q)
		if err := r.prepare(q); err != nil {
			return none, err
		}
		return f(r, q)
	})
	if in := reflect.TypeFor[Q](); in.NumField() > 0 {
		h.in = in
	}
	return h
}

// prepare reads the body into q, a pointer to a struct, and waits for the memory of a page if the route
// needs it. If the body names a tenant, r.in becomes the one that the caller means.
func (r *request) prepare(q any) error {
	for name, value := range r.params { // noted first, because the body may be wrong
		if name != "id" {
			r.note(name, value)
		}
	}
	if err := r.body(q); err != nil {
		return err
	}
	if tenant := reflect.ValueOf(q).Elem().FieldByName("Tenant"); tenant.Kind() == reflect.String {
		var err error
		if r.in, err = r.tenant(tenant.String()); err != nil {
			return err
		}
		r.note("tenant", r.in)
	}
	if r.rt.page {
		return r.roomForPage(r.ctx)
	}
	return nil
}

// noBody makes a handler of a function without a body. Fields in a body are refused.
func noBody[R any](f func(*request) (R, error)) handler {
	return body(func(r *request, _ *struct{}) (R, error) { return f(r) })
}

// ask makes a handler of a method of the service that has no arguments.
func ask[R any](f func(*api.Service, context.Context) (R, error)) handler {
	return noBody(func(r *request) (R, error) { return f(r.service, r.ctx) })
}

// askPage makes a handler of a method that takes the parameters of pageQuery.
func askPage[R any](f func(*api.Service, context.Context, admin.GroupQuery) (R, error)) handler {
	return noBody(func(r *request) (none R, _ error) {
		q, err := r.page()
		if err != nil {
			return none, err
		}
		return f(r.service, r.ctx, q)
	})
}

// askNode makes a handler of a method that takes the node in the path.
func askNode[R any](f func(*api.Service, context.Context, string) (R, error)) handler {
	return noBody(func(r *request) (R, error) { return f(r.service, r.ctx, r.params["node"]) })
}

// content makes a handler of a function that writes its own answer. contentType is empty if it varies.
func content(contentType string, write func(*Server, *request, http.ResponseWriter)) handler {
	return handler{stream: write, contentType: contentType}
}

const jsonLines = "application/x-ndjson"

// streamOf makes a handler of a function that writes one Line of JSON after another.
func streamOf[Line any](write func(*Server, *request, http.ResponseWriter)) handler {
	return handler{stream: write, contentType: jsonLines, out: reflect.TypeFor[Line]()}
}
