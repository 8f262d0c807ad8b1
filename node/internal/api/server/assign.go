package server

import (
	"context"
	"net/http"

	"imroute/node/admin"
	"imroute/node/internal/api"
)

const assignParams = "!client tenant transport"

// assignQuery reads the parameters of a call to admin.AssignPath.
func (r *request) assignQuery(transport string) (q api.AssignQuery, err error) {
	if q.Client, err = r.client(r.in); err != nil {
		return q, err
	}
	switch q.Transport = r.q.Get("transport"); q.Transport {
	case "":
		q.Transport = transport
	case "tcp", "ws", "mqtt":
	default:
		return q, badRequest("parameter %q is %q: want tcp or ws, or mqtt", "transport", q.Transport)
	}
	return q, nil
}

func assign(r *request) (admin.Assignment, error) {
	q, err := r.assignQuery("tcp")
	if err != nil {
		return admin.Assignment{}, err
	}
	return r.service.Assign(r.ctx, q)
}

// assignedTo is the answer for a client without a token. It hides the load of the nodes.
type assignedTo struct {
	Client    string `json:"client"`
	Tenant    string `json:"tenant"`
	Node      string `json:"node"`
	Transport string `json:"transport"`
	Addr      string `json:"addr"`
	URL       string `json:"url"`
}

// AssignHandler tells clients without a token where to connect: GET admin.AssignPath. The default
// transport is ws. With anyOrigin, web pages of any origin may read the answer.
func AssignHandler(assign func(context.Context, api.AssignQuery) (admin.Assignment, error), anyOrigin bool) http.Handler {
	rt := &route{query: assignParams}
	rt.parse()
	answer := func(hr *http.Request) (any, error) {
		if hr.Method != http.MethodGet && hr.Method != http.MethodHead {
			return nil, admin.Errorf(admin.StatusMethod, "%s is not possible here", hr.Method).WithHint("use GET")
		}
		r := &request{Request: hr, rt: rt}
		if err := r.readQuery(); err != nil {
			return nil, err
		}
		q, err := r.assignQuery("ws")
		if err != nil {
			return nil, err
		}
		a, err := assign(hr.Context(), q)
		return assignedTo{a.Client, a.Tenant, a.Node, a.Transport, a.Addr, a.URL}, err
	}
	return http.HandlerFunc(func(w http.ResponseWriter, hr *http.Request) {
		h := w.Header()
		h.Set("Content-Type", "application/json")
		h.Set("Cache-Control", "no-store")
		h.Set("X-Content-Type-Options", "nosniff")
		if anyOrigin {
			h.Set("Access-Control-Allow-Origin", "*")
		}
		out, err := answer(hr)
		status := http.StatusOK
		if err != nil {
			e := asError(err)
			status, out = e.Status.HTTP(), e.Body()
			switch e.Status {
			case admin.StatusUnavailable:
				h.Set("Retry-After", "1")
			case admin.StatusMethod:
				h.Set("Allow", "GET, HEAD")
			}
		}
		raw, _ := encode(out) // numbers and texts: it cannot fail
		w.WriteHeader(status)
		_, _ = w.Write(raw) // a caller that is gone needs no answer
	})
}
