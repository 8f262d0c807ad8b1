package ops

import (
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

// TestFailed checks what the commands for failed messages ask of the API, and what they print.
func TestFailed(t *testing.T) {
	const list, post = "GET /v1/failed-messages?", "POST /v1/failed-messages/"
	when := time.Date(2030, 1, 2, 3, 4, 5, 0, time.Local)
	page := admin.FailedMessages{Next: "abc", Messages: []admin.FailedMessage{
		{
			Client: "order-1", At: 7, State: admin.FailedSetAside, Conversation: admin.MessageRef{With: "shop", Seq: 2},
			Attempts: 10, Error: "no stock", Time: when,
		},
		{
			Client: "order-2", At: 9, State: admin.FailedRetrying, Conversation: admin.MessageRef{Kind: wire.ToGroup, With: "all", Seq: 4},
			Attempts: 3, Error: "late", NextAttempt: when,
		},
		{Client: "order-3", At: 11, State: admin.FailedBlocked, Attempts: 4, Error: "died"},
	}}
	const none = "no messages have failed"
	for _, c := range []struct {
		args      string
		answer    any
		code      int
		request   string // empty: none
		out, errs string // out has single spaces for all white space
	}{
		{args: "list", answer: admin.FailedMessages{}, request: list + "limit=1000", out: none},
		{args: "list order-1 --tenant t", answer: admin.FailedMessages{}, request: list + "client=order-1&limit=1000&tenant=t", out: none},
		{
			args: "list order-* --cursor x", answer: page, request: list + "cursor=x&limit=1000&prefix=order-",
			out: "ID AT STATE FROM SEQ SINCE OR NEXT ATTEMPTS ERROR order-1 7 set_aside shop 2 2030-01-02 03:04:05 10 no stock " +
				"order-2 9 retrying group all 4 2030-01-02 03:04:05 3 late order-3 11 blocked - - - 4 died more follow with --cursor abc",
		},
		{args: "retry order-1 --at 7", answer: admin.FailedCount{Count: 1}, request: post + `retry {"client":"order-1","at":"7"}`, out: "1 message retried"},
		{
			args: "retry order-*", answer: admin.FailedCount{Count: 2, Deleted: 1}, request: post + `retry {"prefix":"order-"}`,
			out: "2 messages retried 1 recalled or deleted, which can only be discarded",
		},
		{args: "discard * --tenant t", answer: admin.FailedCount{}, request: post + `discard {"tenant":"t","prefix":""}`, out: "0 messages discarded"},
		{args: "discard order-* --at 7", code: kit.ExitError, errs: "--at needs an id"},
		{args: "discard", code: kit.ExitError, errs: "ID|PATTERN"},
	} {
		api := clitest.NewAPI(t, map[string]any{"GET /v1/failed-messages": c.answer, post + "retry": c.answer, post + "discard": c.answer})
		code, out, errs := newWorld(t).Run(slices.Concat([]string{"failed", "--addr", api.Addr()}, strings.Fields(c.args))...)
		if out = strings.Join(strings.Fields(out), " "); code != c.code || out != c.out || !strings.Contains(errs, c.errs) {
			t.Errorf("%s: exit code %d, output %q, errors %q; want %d, %q, %q", c.args, code, out, errs, c.code, c.out, c.errs)
		}
		requests := slices.DeleteFunc(api.Requests(), func(r string) bool { return r == "GET /healthz" })
		if got := strings.Join(requests, "\n"); got != c.request {
			t.Errorf("%s asks %q, want %q", c.args, got, c.request)
		}
	}
}
