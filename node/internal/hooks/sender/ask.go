package sender

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/base/quota"
	"imroute/node/webhook"
)

// Asker asks a back end questions. Each is one signed POST, which is not repeated. Several
// goroutines may call its methods.
type Asker struct {
	*target
	timeout time.Duration // of one question, with the wait for a free slot unless separateWait is set
	slots   chan struct{} // one for each request at once; others wait

	maxAnswer    int // bytes
	emptyAnswer  bool
	separateWait bool
	answers      *quota.Budget
}

// Denied is an answer 4xx: the back end understood the question and refuses. Text is its reason for
// people, and may be empty.
type Denied struct {
	Status int
	Text   string
}

func (d *Denied) Error() string {
	if d.Text != "" {
		return d.Text
	}
	return "the back end answers " + http.StatusText(d.Status)
}

// isDecision reports whether an answer is about the question, and not about the way to the back end. A proxy answers
// 404 while the back end restarts, and a refusal can end a client or destroy messages.
func (d *Denied) isDecision() bool {
	switch d.Status {
	case http.StatusProxyAuthRequired:
		return false
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusPaymentRequired, http.StatusForbidden, http.StatusNotAcceptable,
		http.StatusConflict, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity,
		http.StatusUnavailableForLegalReasons:
		return true
	}
	// Web frameworks answer an unknown route with {"error":"Not Found"}.
	return d.Text != "" && !strings.EqualFold(d.Text, http.StatusText(d.Status))
}

// ErrUndecided matches the error of an Asker that got a status 4xx which may be a proxy's.
var ErrUndecided = errors.New(`a proxy may have sent that status: a refusal has 403, or a reason in {"error":"…"}`)

// Limits of an answer.
const (
	maxAnswer  = 512 << 10 // bytes
	allAnswers = 64 << 20  // bytes of the answers that are being decoded, with their copies
	maxDenial  = 200       // bytes of Denied.Text
)

// NewAsker checks the URL (https, or http on loopback) and the secret, and asks nothing yet. The
// secret signs every question and has at least MinSecret characters.
func NewAsker(url, secret string) (*Asker, error) {
	return Options{}.NewAsker(url, secret)
}

// Ask posts question as JSON. The answer must be a JSON object with a status 2xx. read gets each
// member, by its exact name and once. read must refuse unknown members: otherwise {"error":…} with
// a status 200 would count as an empty answer.
//
// A *Denied is a 4xx that a repetition would not change. Any other error is a failure: no answer in
// time, 401, 408, 425, 429, 5xx, a malformed answer, or ErrUndecided.
func (a *Asker) Ask(ctx context.Context, question any, read func(name string, value json.RawMessage) error) error {
	err := a.ask(ctx, question, read)
	if denied, ok := errors.AsType[*Denied](err); ok && denied.Status == http.StatusUnauthorized {
		return fmt.Errorf("%w: %s", ErrUnauthorized, denied.Error())
	}
	return err
}

// ErrUnauthorized matches the error of an Asker whose back end has answered 401. That rejects the
// signature, and says nothing about the question.
var ErrUnauthorized = errors.New("the status 401 means a wrong webhook secret, whereas a refusal has 403")

// ask is Ask, except that a 401 is a *Denied.
func (a *Asker) ask(ctx context.Context, question any, read func(name string, value json.RawMessage) error) error {
	began := time.Now()
	if err := a.takeSlot(ctx); err != nil {
		return err
	}
	defer func() { <-a.slots }()
	if a.separateWait {
		began = time.Now()
	}
	ctx, cancel := context.WithDeadline(ctx, began.Add(a.timeout))
	defer cancel()
	raw, err := json.Marshal(question)
	if err != nil {
		return err
	}
	resp, err := a.post(ctx, raw)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, memory, err := a.answers.ReadJSON(ctx, resp.Body, resp.ContentLength, a.maxAnswer+1, nil)
	defer memory.Release()
	if err != nil {
		return fmt.Errorf("reading the answer: %w", err)
	}
	err = a.readAnswer(resp, body, read)
	if _, denied := errors.AsType[*Denied](err); err == nil || denied {
		return err
	}
	return unusable{err}
}

func (a *Asker) takeSlot(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	select {
	case a.slots <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", wire.Errorf(wire.Overloaded, "%d requests are waiting for their answers", cap(a.slots)), context.Cause(ctx))
	}
}

// ErrUnusable matches the error of an Asker whose back end has answered, but neither allows nor denies.
var ErrUnusable = errors.New("the answer is not usable")

type unusable struct{ error }

func (u unusable) Unwrap() error { return u.error }

func (unusable) Is(target error) bool { return target == ErrUnusable }

// readAnswer is the part of Ask that follows a complete answer.
func (a *Asker) readAnswer(resp *http.Response, body []byte, read func(name string, value json.RawMessage) error) error {
	switch {
	case slices.Contains([]int{http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests}, resp.StatusCode):
		return fmt.Errorf("it answered %s", resp.Status)
	case resp.StatusCode/100 == 4:
		denied := &Denied{Status: resp.StatusCode, Text: denial(body)}
		if !denied.isDecision() {
			return fmt.Errorf("it answered %s: %w", resp.Status, ErrUndecided)
		}
		return denied
	case resp.StatusCode/100 != 2:
		return fmt.Errorf("it answered %s", resp.Status)
	case len(body) > a.maxAnswer:
		return fmt.Errorf("its answer is longer than %d bytes", a.maxAnswer)
	case a.emptyAnswer && len(bytes.TrimSpace(body)) == 0:
		return nil
	}
	if err := wire.EachMember(body, read); err != nil {
		return fmt.Errorf("its answer is not what was asked for: %w", err)
	}
	return nil
}

// denial returns the reason in {"error":"…"}, or nothing. Clients read it, so it becomes one short
// line.
func denial(body []byte) string {
	var said struct {
		Error string `json:"error"`
	}
	if json.Unmarshal(body, &said) != nil {
		return ""
	}
	if !jsontext.Value(body).IsValid(jsontext.AllowDuplicateNames(true)) {
		return "the back end has refused with a reason that is not valid UTF-8"
	}
	text := strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, said.Error)
	if len(text) > maxDenial {
		text = strings.ToValidUTF8(text[:maxDenial], "") + "…"
	}
	return text
}

// Close closes idle connections. It does not wait for questions in flight: their callers do.
func (a *Asker) Close() {
	if a != nil {
		a.client.CloseIdleConnections()
	}
}

// allowed reads one member of the answer to a login.
func allowed(to *auth.Lists, name string, value json.RawMessage) error {
	known, err := to.Read(name, value)
	if !known {
		return unknown(name, `{"send":[…],"join":[…],"watch":[…]}, each of which may be left out`)
	}
	if err != nil {
		return fmt.Errorf("%s must be a list of patterns, each a string: [] allows nothing, leaving it out leaves it to the token and the node", name)
	}
	return nil
}

// unknown returns the error for an unexpected member of an answer.
func unknown(name, want string) error {
	if name == "error" {
		return errors.New(`it has an "error" but a status 2xx: to refuse, answer 403`)
	}
	return fmt.Errorf("it has %.64q, which is unknown: want %s; to refuse, answer 403", name, want)
}

// Allowed asks what a client may do.
func (a *Asker) Allowed(ctx context.Context, client wire.ClientID, node string) (lists auth.Lists, err error) {
	err = a.Ask(ctx, struct {
		Login webhook.Login `json:"login"`
	}{webhook.Login{Client: client.ID, Tenant: client.Tenant, User: client.User(), Node: node}}, func(name string, value json.RawMessage) error {
		return allowed(&lists, name, value)
	})
	return lists, err
}
