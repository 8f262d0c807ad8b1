package durable_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/client"
	"imroute/node/durable"
	"imroute/node/local"
)

var errFunds = errors.New("insufficient funds")

type wallet struct {
	Balance int
	Alarms  map[string]int
}

type payment struct {
	To     string
	Amount int
}

func (w *wallet) Credit(_ *durable.Turn, amount int) (int, error) {
	w.Balance += amount
	return w.Balance, nil
}

func (w *wallet) Get(*durable.Turn, durable.None) (wallet, error) { return *w, nil }

// Transfer changes and sends before it checks, as a careless method would.
func (w *wallet) Transfer(t *durable.Turn, p payment) (int, error) {
	w.Balance -= p.Amount
	t.Send(p.To, (*wallet).Credit, p.Amount)
	if w.Balance < 0 {
		return 0, fmt.Errorf("paying %d: %w", p.Amount, errFunds)
	}
	return w.Balance, nil
}

func (w *wallet) Panic(t *durable.Turn, to string) (durable.None, error) {
	w.Balance = -1
	t.Send(to, (*wallet).Credit, 1000)
	panic("as the test wants")
}

func (w *wallet) Remind(t *durable.Turn, name string) (durable.None, error) {
	t.Schedule("never", t.Now(), t.ID(), (*wallet).Ring, "removed")
	t.Unschedule("never", t.ID())
	t.Schedule("alarm", t.Now().Add(time.Hour), t.ID(), (*wallet).Ring, "replaced")
	t.Schedule("alarm", t.Now().Add(10*time.Millisecond), t.ID(), (*wallet).Ring, name)
	return durable.None{}, nil
}

func (w *wallet) Ring(_ *durable.Turn, name string) (durable.None, error) {
	w.Alarms[name]++
	return durable.None{}, nil
}

func (w *wallet) Close(t *durable.Turn, tell string) (durable.None, error) {
	t.Delete()
	t.Publish(client.ToGroup(tell), []byte("closed"))
	t.Publish(client.ToClient(tell), []byte("closed"))
	return durable.None{}, nil
}

type instanceKey struct{}

// Ask calls another wallet. With a negative amount, it uses a context of its own.
func (w *wallet) Ask(t *durable.Turn, p payment) (int, error) {
	ctx, n := t.Context(), t.Context().Value(instanceKey{}).(node.Instance)
	if p.Amount < 0 {
		ctx = context.Background()
	}
	return durable.Call(ctx, n, p.To, (*wallet).Credit, max(p.Amount, 0))
}

func startWallets(t *testing.T) *node.Node {
	n := local.Start(t)
	if err := durable.Declare[wallet](context.WithValue(t.Context(), instanceKey{}, n), n, "wallet-*"); err != nil {
		t.Fatal(err)
	}
	return n
}

func mustCall[A, R any](t *testing.T, n node.Instance, id string, method func(*wallet, *durable.Turn, A) (R, error), arg A, opts ...client.SendOption) R {
	t.Helper()
	reply, err := durable.Call(t.Context(), n, id, method, arg, opts...)
	if err != nil {
		t.Fatal(err)
	}
	return reply
}

func awaitWallet(t *testing.T, n node.Instance, id string, reached func(wallet) bool) wallet {
	t.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(5 * time.Millisecond) {
		w := mustCall(t, n, id, (*wallet).Get, durable.None{})
		if reached(w) {
			return w
		}
		if time.Now().After(end) {
			t.Fatalf("%s stays %+v", id, w)
		}
	}
}

func TestFailedTurnChangesAndSendsNothing(t *testing.T) {
	t.Parallel()
	n := startWallets(t)
	mustCall(t, n, "wallet-ann", (*wallet).Credit, 10)

	_, err := durable.Call(t.Context(), n, "wallet-ann", (*wallet).Transfer, payment{"wallet-bob", 11})
	if !errors.Is(err, errFunds) || errors.Is(err, errors.New("another one")) || node.HTTPStatus(err) != http.StatusConflict {
		t.Errorf("a declined transfer: %v", err)
	}
	_, err = durable.Call(t.Context(), n, "wallet-ann", (*wallet).Panic, "wallet-bob")
	if text := fmt.Sprint(err); !strings.Contains(text, `Panic of "wallet-ann" has panicked`) || strings.Contains(text, "as the test wants") {
		t.Errorf("a panic: %v", err)
	}
	_, err = durable.Call(t.Context(), n, "wallet-ann", (*wallet).Transfer, payment{"walet-bob", 1})
	if err == nil || !strings.Contains(err.Error(), `message 1, to "walet-bob"`) {
		t.Errorf("a transfer to an id of no kind: %v", err)
	}

	if left := mustCall(t, n, "wallet-ann", (*wallet).Transfer, payment{"wallet-bob", 3}); left != 7 {
		t.Errorf("%d is left, want 7", left)
	}
	if bob := awaitWallet(t, n, "wallet-bob", func(w wallet) bool { return w.Balance > 0 }); bob.Balance != 3 {
		t.Errorf("the recipient has %d, want 3", bob.Balance)
	}
}

func TestKeyCountsOnce(t *testing.T) {
	t.Parallel()
	n := startWallets(t)
	for range 2 {
		if got := mustCall(t, n, "wallet-ann", (*wallet).Credit, 5, client.KeepOnce("call")); got != 5 {
			t.Errorf("the balance is %d, want 5", got)
		}
		if err := durable.Send(t.Context(), n, "wallet-bob", (*wallet).Credit, 5, client.KeepOnce("job")); err != nil {
			t.Fatal(err)
		}
	}
	if got := mustCall(t, n, "wallet-bob", (*wallet).Credit, 1); got != 6 {
		t.Errorf("after a job that was sent twice and a call, the balance is %d, want 6", got)
	}
}

// Postpone fails as if an outside service were down while the wallet is empty.
func (w *wallet) Postpone(*durable.Turn, durable.None) (int, error) {
	if w.Balance == 0 {
		return 0, client.RetryAfter(time.Second, errFunds)
	}
	return w.Balance, nil
}

func TestDeclinedCallStaysDeclined(t *testing.T) {
	t.Parallel()
	n := startWallets(t)
	retry := []byte(`{"Transfer": {"To": "wallet-bob", "Amount": 3}, "@first": "0000000000000001.1"}`)
	for _, isEmpty := range []bool{true, false} {
		_, err := durable.Call(t.Context(), n, "wallet-ann", (*wallet).Transfer, payment{"wallet-bob", 3}, client.KeepOnce("gift"))
		if !errors.Is(err, errFunds) {
			t.Errorf("an attempt with a key: %v", err)
		}
		if _, err := n.Request(t.Context(), client.ToClient("wallet-ann"), retry); node.HTTPStatus(err) != http.StatusConflict {
			t.Errorf("an attempt without a key: %v", err)
		}
		_, err = durable.Call(t.Context(), n, "wallet-ann", (*wallet).Postpone, durable.None{}, client.KeepOnce("later"))
		if errors.Is(err, errFunds) != isEmpty || !isEmpty && err != nil {
			t.Errorf("an attempt that may fail temporarily: %v", err)
		}
		mustCall(t, n, "wallet-ann", (*wallet).Credit, 10)
	}
	if w := mustCall(t, n, "wallet-ann", (*wallet).Get, durable.None{}); w.Balance != 20 {
		t.Errorf("the balance is %d, want 20", w.Balance)
	}
}

func TestReplyThatResemblesAStoredErrorStaysAReply(t *testing.T) {
	t.Parallel()
	const reply = "\x00\xfffault\xff\x00 and more"
	n := local.Start(t)
	if err := n.Declare(t.Context(), node.Kind{Pattern: "echo-*", Open: func(ctx context.Context, h *node.Held) (node.Handler, error) {
		_, err := h.Load(ctx)
		return node.Handler{Message: func(m node.Message) { _ = h.Commit(m, nil, m.Payload) }}, err
	}}); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if got, err := n.Request(t.Context(), client.ToClient("echo-1"), []byte(reply), client.KeepOnce("key")); string(got.Payload) != reply {
			t.Errorf("got %q, %v", got.Payload, err)
		}
	}
}

func TestRetryGetsTheReplyOfItsFirstAttempt(t *testing.T) {
	t.Parallel()
	n := startWallets(t)
	first, err := n.Request(t.Context(), client.ToClient("wallet-ann"), []byte(`{"Credit": 5}`))
	if err != nil {
		t.Fatal(err)
	}
	retry := fmt.Appendf(nil, `{"Credit": 5, "@first": %q}`, first.ID)
	if reply, err := n.Request(t.Context(), client.ToClient("wallet-ann"), retry); err != nil || string(reply.Payload) != "5" {
		t.Errorf("the retry got %q, %v", reply.Payload, err)
	}
	for range 2 { // here the first attempt has not arrived
		if reply, err := n.Request(t.Context(), client.ToClient("wallet-bob"), retry); err != nil || string(reply.Payload) != "5" {
			t.Errorf("a retry without a first attempt got %q, %v", reply.Payload, err)
		}
	}
}

func TestTurnSchedulesReplacesAndRemoves(t *testing.T) {
	t.Parallel()
	n := startWallets(t)
	mustCall(t, n, "wallet-ann", (*wallet).Remind, "rung")
	if w := awaitWallet(t, n, "wallet-ann", func(w wallet) bool { return w.Alarms["rung"] > 0 }); len(w.Alarms) != 1 {
		t.Errorf("these alarms have rung: %v", w.Alarms)
	}
}

func TestTurnDeletesAndPublishes(t *testing.T) {
	t.Parallel()
	n := startWallets(t)
	got := make(chan string, 2)
	_, err := n.Hold(t.Context(), "ann", node.Handler{Groups: []string{"ann"}, Message: func(m node.Message) { got <- m.From + " " + string(m.Payload) }})
	if err != nil {
		t.Fatal(err)
	}
	mustCall(t, n, "wallet-ann", (*wallet).Credit, 5)
	mustCall(t, n, "wallet-ann", (*wallet).Close, "ann")
	for range 2 {
		if m := <-got; m != "wallet-ann closed" {
			t.Errorf("got %q", m)
		}
	}
	if w := mustCall(t, n, "wallet-ann", (*wallet).Get, durable.None{}); w.Balance != 0 {
		t.Errorf("the deleted state is %+v", w)
	}
}

func TestCallFromTurnOnlyReads(t *testing.T) {
	t.Parallel()
	n := startWallets(t)
	mustCall(t, n, "wallet-bob", (*wallet).Credit, 5)
	if got := mustCall(t, n, "wallet-ann", (*wallet).Ask, payment{"wallet-bob", 0}); got != 5 {
		t.Errorf("a turn has read %d, want 5", got)
	}
	for p, want := range map[payment]string{
		{"wallet-bob", 1}: "Use Turn.Send", {"wallet-ann", 0}: "would wait for itself", {"wallet-ann", -1}: "would wait for itself",
	} {
		if _, err := durable.Call(t.Context(), n, "wallet-ann", (*wallet).Ask, p); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", p, err, want)
		}
	}
}

func TestBadCallsNameTheirCause(t *testing.T) {
	t.Parallel()
	n := startWallets(t)
	for payload, want := range map[string]string{
		`hello`:                       "not a call",
		`{"Credit": 1, "Get": {}}`:    "one method",
		`{"Debit": 1}`:                `no method "Debit", only Ask, Close`,
		`{"Credit": "1"}`:             "the argument of Credit",
		`{"Transfer": {"amuont": 1}}`: "amuont",
	} {
		if _, err := n.Request(t.Context(), client.ToClient("wallet-ann"), []byte(payload)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", payload, err, want)
		}
	}
}

func TestTryShowsWhatATurnSends(t *testing.T) {
	w := wallet{Balance: 5}
	tooMuch := payment{"wallet-bob", 6}
	if _, sent, err := durable.Try(t.Context(), "wallet-ann", &w, (*wallet).Transfer, tooMuch); !errors.Is(err, errFunds) || sent != nil || w.Balance != 5 {
		t.Errorf("a declined transfer: %v, %v, %+v", err, sent, w)
	}
	left, sent, err := durable.Try(t.Context(), "wallet-ann", &w, (*wallet).Transfer, payment{"wallet-bob", 2})
	if err != nil || left != 3 || w.Balance != 3 || len(sent) != 1 {
		t.Fatalf("a transfer: %d, %v, %v, %+v", left, sent, err, w)
	}
	if s := sent[0]; s.To != client.ToClient("wallet-bob") || s.Method != "Credit" || string(s.Payload) != "2" {
		t.Errorf("it has sent %+v", s)
	}
}

func TestTrialSetsWhatATurnReports(t *testing.T) {
	want := durable.Trial{From: "ann", Now: time.Date(2001, 2, 3, 4, 5, 6, 0, time.UTC), Attempt: 3}
	ctx := context.WithValue(t.Context(), hookKey{}, hook(func(turn *durable.Turn) error {
		if got := (durable.Trial{From: turn.From(), Now: turn.Now(), Attempt: turn.Attempt()}); got != want {
			t.Errorf("the turn reports %+v", got)
		}
		return nil
	}))
	if turns, _, err := want.Try(ctx, "hooked-1", new(hooked), (*hooked).Run, durable.None{}); turns != 1 {
		t.Errorf("%d turns: %v", turns, err)
	}
}

var (
	errExpired = fmt.Errorf("the card has expired: %w", errFunds)
	errStolen  = fmt.Errorf("the card is stolen: %w", errFunds)
)

type card struct{ Limit int }

func (*card) Credit(*durable.Turn, int) (int, error) {
	return 0, fmt.Errorf("charging: %w", errExpired)
}

func startWalletsAndCards(t *testing.T) *node.Node {
	n := startWallets(t)
	if err := durable.Declare[card](t.Context(), n, "card-*"); err != nil {
		t.Fatal(err)
	}
	return n
}

func TestWrongIDIsRefused(t *testing.T) {
	t.Parallel()
	n, ctx := startWalletsAndCards(t), t.Context()
	for id, want := range map[string]string{"card-1": `"card-1" is a durable_test.card`, "walet-ann": "no kind"} {
		_, called := durable.Call(ctx, n, id, (*wallet).Credit, 1)
		_, sentInTurn := durable.Call(ctx, n, "wallet-ann", (*wallet).Transfer, payment{id, 0})
		sent := durable.Send(ctx, n, id, (*wallet).Credit, 1)
		scheduled := durable.Send(ctx, local.Join(t, n), "walet-ann", (*wallet).Credit, 1, client.Schedule("k", time.Now()))
		for _, err := range []error{called, sentInTurn, sent} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", id, err, want)
			}
		}
		if !errors.Is(scheduled, client.ErrOffline) {
			t.Errorf("a guest's schedule for an id of no kind: %v", scheduled)
		}
	}
}

func TestErrorsThatWrapTheSameOneDiffer(t *testing.T) {
	t.Parallel()
	_, err := durable.Call(t.Context(), startWalletsAndCards(t), "card-1", (*card).Credit, 1)
	if !errors.Is(err, errExpired) || !errors.Is(err, errFunds) || errors.Is(err, errStolen) {
		t.Errorf("got %v", err)
	}
}

func TestInstanceWithoutBothTypesIsRefusedAWrongID(t *testing.T) {
	t.Parallel()
	n, ctx := startWalletsAndCards(t), t.Context()
	frontEnd := local.Join(t, n)
	if _, err := durable.Call(ctx, frontEnd, "card-1", (*wallet).Credit, 1); err == nil || !strings.Contains(err.Error(), "is a durable_test.card") {
		t.Errorf("a call of a front end: %v", err)
	}
	if err := durable.Send(ctx, frontEnd, "wallet-ann", (*card).Credit, 1); err != nil {
		t.Fatal(err)
	}
	wantBalance(t, n, "wallet-ann", 0)

	declareHooked(t, frontEnd, nil)
	_, err := durable.Call(ctx, n, "hooked-1", (*wallet).Get, durable.None{})
	if err == nil || !strings.Contains(err.Error(), `begin with "wallet-"`) {
		t.Errorf("a call of another service: %v", err)
	}
	if got, err := durable.Call(ctx, frontEnd, "wallet-ann", (*renamedWallet).Credit, 2); got != 2 {
		t.Errorf("a call of a build that has renamed the type: %d, %v", got, err)
	}
}

type renamedWallet struct{ Balance int }

func (*renamedWallet) Credit(*durable.Turn, int) (int, error) { return 0, nil }

func TestEachJoinedErrorIsFound(t *testing.T) {
	t.Parallel()
	errName, errAge := errors.New("the name is missing"), errors.New("the age is missing")
	n := local.Start(t)
	declareHooked(t, n, func(turn *durable.Turn) error {
		if turn.ID() == "hooked-inner" {
			return errors.Join(errName, errExpired)
		}
		_, err := durable.Call(turn.Context(), n, "hooked-inner", (*hooked).Run, durable.None{})
		return fmt.Errorf("%w, and %w", errAge, err)
	})
	_, err := durable.Call(t.Context(), n, "hooked-outer", (*hooked).Run, durable.None{})
	for target, want := range map[error]bool{
		errAge: true, errName: true, errExpired: true, errFunds: true, errStolen: false, errors.New("is missing"): false,
	} {
		if errors.Is(err, target) != want {
			t.Errorf("%q is %q: want %v", err, target, want)
		}
	}
	if status := node.HTTPStatus(err); status != http.StatusConflict {
		t.Errorf("the status is %d", status)
	}
}

func TestGoroutineOfAMethodOnlyReads(t *testing.T) {
	t.Parallel()
	n := startWallets(t)
	tryAll := func(ctx context.Context, when string) {
		_, called := durable.Call(ctx, n, "wallet-ann", (*wallet).Credit, 1)
		for _, err := range []error{called, durable.Send(ctx, n, "wallet-ann", (*wallet).Credit, 1)} {
			if err == nil || !strings.Contains(err.Error(), "Turn.Send") {
				t.Errorf("a change %s: %v", when, err)
			}
		}
		if _, err := durable.Call(ctx, n, "wallet-ann", (*wallet).Get, durable.None{}); err != nil {
			t.Errorf("a read %s: %v", when, err)
		}
	}
	var late sync.WaitGroup
	returned := make(chan struct{})
	declareHooked(t, n, func(turn *durable.Turn) error {
		var awaited sync.WaitGroup
		awaited.Go(func() { tryAll(context.Background(), "in the turn") })
		awaited.Wait()
		late.Go(func() {
			<-returned
			tryAll(context.Background(), "after the turn")
			tryAll(turn.Context(), "after the turn, with its context")
		})
		return nil
	})
	if _, err := durable.Call(t.Context(), n, "hooked-1", (*hooked).Run, durable.None{}); err != nil {
		t.Error(err)
	}
	close(returned)
	late.Wait()
	wantBalance(t, n, "wallet-ann", 0)
}
