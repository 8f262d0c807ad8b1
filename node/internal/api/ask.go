package api

import (
	"cmp"
	"context"
	"encoding/base64"
	"strings"
	"time"
	"unicode/utf8"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/routing"
)

// Request sends a back end's request to a client or a service, and waits at most m.Timeout for the reply. With once,
// it never reaches a second holder. key is that of its committed reply, or 0. The request is cancelled when ctx ends. An
// outcome such as offline is a result, and an error means that the request was never tried.
func (s *Service) Request(ctx context.Context, m Message, once bool, key uint64) (admin.Reply, error) {
	if err := s.caughtUp(); err != nil {
		return admin.Reply{}, err
	}
	s.recent.sent.Add(1)
	f := wire.Forward{
		Tenant: m.To.Tenant, To: m.To.ID, From: cmp.Or(m.From, idempotency.DefaultFrom), Kind: m.Kind,
		Payload: m.Payload, Trace: m.Trace,
	}
	if m.Kind == wire.ToClient {
		f.Terms = wire.LiveTerms(true, once, true)
	}
	if key != 0 {
		s.setRequestKey(&f, key)
	}
	began := time.Now()
	reply := replyOf(s.Router.Ask(ctx, &f, m.Timeout), m.Kind)
	reply.RTTUS = uint32(time.Since(began).Microseconds())
	if reply.Fault == 0 {
		s.reportRefusal(&f, reply.Code, reply.Text)
	}
	return reply, nil
}

// replyOf returns the end of a request as the API shows it.
func replyOf(a routing.Answer, to wire.Kind) admin.Reply {
	reply := admin.Reply{Code: a.Code, Text: a.Text, ID: a.ID.String(), From: a.From}
	switch code := wire.CodeOfFault(a.Fault, to); {
	case a.Code != wire.OK:
	case a.Fault == 0 && utf8.Valid(a.Payload):
		reply.Payload = new(string(a.Payload))
	case a.Fault == 0:
		reply.PayloadB64 = new(base64.StdEncoding.EncodeToString(a.Payload))
	case code != wire.None:
		reply.Code, reply.Text = code, validText(a.Payload)
	default:
		reply.Code, reply.Fault, reply.Text = wire.Refused, a.Fault, validText(a.Payload)
	}
	reply.Result = reply.Code.String()
	return reply
}

// validText replaces the bytes that JSON cannot carry.
func validText(b []byte) string { return strings.ToValidUTF8(string(b), string(utf8.RuneError)) }
