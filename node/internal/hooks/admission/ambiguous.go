package admission

import (
	"context"
	"net/http"
	"strings"

	"imroute/node/internal/hooks"
	"imroute/node/internal/hooks/sender"
)

// A status 4xx need not be the hook's decision: a proxy answers 404 while the hook restarts. A client that
// receives the refusal can try again. Where a refusal destroys messages unnoticed, the node has to be sure.

type irrevocableKey struct{}

// Irrevocable marks a request whose refusal would destroy acknowledged messages. An ambiguous refusal then has
// the code of a hook that is down. It never allows anything, whatever Config.OnFailure says.
func Irrevocable(ctx context.Context) context.Context {
	return context.WithValue(ctx, irrevocableKey{}, true)
}

func isIrrevocable(ctx context.Context) bool { return ctx.Value(irrevocableKey{}) != nil }

// ambiguous is a refusal that the hook may not have meant.
type ambiguous struct{ hooks.Refusal }

func (d ambiguous) Unwrap() error { return d.Refusal }

// isAmbiguous reports whether an answer is about the way to the hook, and not about the message or the join.
func isAmbiguous(d *sender.Denied) bool {
	switch d.Status {
	case http.StatusProxyAuthRequired:
		return true
	case http.StatusBadRequest, http.StatusPaymentRequired, http.StatusForbidden, http.StatusNotAcceptable,
		http.StatusConflict, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity,
		http.StatusUnavailableForLegalReasons:
		return false
	}
	// Web frameworks answer an unknown route with {"error":"Not Found"}.
	return d.Text == "" || strings.EqualFold(d.Text, http.StatusText(d.Status))
}
