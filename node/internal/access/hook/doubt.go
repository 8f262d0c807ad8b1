package hook

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/backend"
	"imroute/node/webhook"
)

// A status 4xx need not be the hook's decision: a proxy answers 404 while the hook restarts. A client that
// receives the refusal can try again. Where a refusal destroys messages unnoticed, the node has to be sure.

type irrevocableKey struct{}

// Irrevocable marks a request whose refusal would destroy acknowledged messages. A doubtful refusal then has
// the code of a hook that is down. It never allows anything, whatever Config.OnFailure says.
func Irrevocable(ctx context.Context) context.Context {
	return context.WithValue(ctx, irrevocableKey{}, true)
}

func isIrrevocable(ctx context.Context) bool { return ctx.Value(irrevocableKey{}) != nil }

// doubtful is a refusal that the hook may not have meant.
type doubtful struct{ backend.Refusal }

func (d doubtful) Unwrap() error { return d.Refusal }

// guessed is a 401 that counts as a refusal, although the operator has not said what that status means.
type guessed struct{ backend.Refusal }

func (g guessed) Unwrap() error { return g.Refusal }

const adviceOn401 = "If the hook answers a wrong signature with 401, check --webhook-secret, start all nodes with --hook-401 failure, " +
	"and refuse with 403. If it refuses with 401 on purpose, --hook-401 refusal ends this hint"

// noteLoss reports a guessed refusal of an irrevocable request.
func (h *Hooks) noteLoss(d *decider, client wire.ClientID, why error) {
	h.losses.Add(1)
	h.log.Write(slog.LevelWarn, d.name+" 401", "the "+d.name+" hook's 401 counts as a refusal, which drops acknowledged MQTT messages",
		"client", client.String(), "reason", why, "hint", adviceOn401)
}

// Hints returns advice for the cluster's health. h may be nil.
func (h *Hooks) Hints() []string {
	if h == nil || h.losses.Load() == 0 {
		return nil
	}
	return []string{fmt.Sprintf("node %s has dropped acknowledged MQTT messages or stored subscriptions, %d in all, because a hook answered 401. %s",
		h.cfg.Node(), h.losses.Load(), adviceOn401)}
}

// Hooks answer 401 both to refuse a client and to refuse the node's own signature. No list of words tells which, and
// released hooks rely on this one. Do not change it: Config.On401 replaces the guess.
var aboutSignature = regexp.MustCompile(`(?i)signatur|signing|unsigned|hmac|timestamp|replay|` +
	`(bad|wrong|invalid|webhook|shared)[ _-]?secret|secret[ _-]?mismatch`)

// isDoubtful reports whether an answer is about the way to the hook, and not about the message or the join.
func isDoubtful(d *webhook.Denied, any401 bool) bool {
	switch d.Status {
	case http.StatusProxyAuthRequired:
		return true
	case http.StatusUnauthorized:
		if any401 || aboutSignature.MatchString(d.Text) {
			return true
		}
	case http.StatusBadRequest, http.StatusPaymentRequired, http.StatusForbidden, http.StatusNotAcceptable,
		http.StatusConflict, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity,
		http.StatusUnavailableForLegalReasons:
		return false
	}
	// Web frameworks answer an unknown route with {"error":"Not Found"}.
	return d.Text == "" || strings.EqualFold(d.Text, http.StatusText(d.Status))
}
