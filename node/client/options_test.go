package client

import (
	"bytes"
	"context"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

const someTrace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

// optionCalls are the calls that take options, in the order of optionCase.outcomes.
var optionCalls = []struct {
	name string
	call func(context.Context, *Client, SendOption) error
}{
	{"Send", func(ctx context.Context, c *Client, o SendOption) error { return errOf(c.Send(ctx, "bob", nil, o)) }},
	{"SendTo a user", func(ctx context.Context, c *Client, o SendOption) error {
		return errOf(c.SendTo(ctx, ToUser("bob"), nil, o))
	}},
	{"SendTo a group", func(ctx context.Context, c *Client, o SendOption) error {
		return errOf(c.SendTo(ctx, ToGroup("hall"), nil, o))
	}},
	{"SendTo a service", func(ctx context.Context, c *Client, o SendOption) error {
		return errOf(c.SendTo(ctx, ToService("sum"), nil, o))
	}},
	{"SendToAsync", func(_ context.Context, c *Client, o SendOption) error {
		return errOf(c.SendToAsync(ToClient("bob"), nil, wire.AckOwner, 0, nil, o))
	}},
	{"Send with Keep", func(ctx context.Context, c *Client, o SendOption) error {
		return errOf(c.Send(ctx, "bob", nil, Keep(), o))
	}},
	{"Stream", func(ctx context.Context, c *Client, o SendOption) error {
		return errOf(c.Stream(ctx, ToClient("bob"), o))
	}},
	{"Request", func(ctx context.Context, c *Client, o SendOption) error {
		return errOf(c.Request(ctx, ToClient("bob"), nil, o))
	}},
	{"Request to a service", func(ctx context.Context, c *Client, o SendOption) error {
		return errOf(c.Request(ctx, ToService("sum"), nil, o))
	}},
}

func errOf[T any](_ T, err error) error { return err }

// optionCase has a letter for each call. F: the option is in the frame, which leaves the rest to the node. R: the call
// is refused. W: a warning is logged. I: the call has that property in any case.
type optionCase struct {
	option   SendOption
	inFrame  func(*wire.Frame) bool
	outcomes string
}

var optionCases = map[string]optionCase{
	"WithAck":     {WithAck(wire.AckClient), func(f *wire.Frame) bool { return f.Ack == wire.AckClient }, "FFFFFWWWW"},
	"WithTimeout": {WithTimeout(time.Minute), func(f *wire.Frame) bool { return f.TimeoutMS > 50_000 }, "FFFFFFFFF"},
	"WithTrace":   {WithTrace(someTrace), func(f *wire.Frame) bool { return f.Trace == someTrace }, "FFFFFFFFF"},
	"AtMostOnce":  {AtMostOnce(), func(f *wire.Frame) bool { return f.Once != 0 }, "FFIIFWWFI"},
	"Keep":        {Keep(), func(f *wire.Frame) bool { return f.Keep != 0 }, "FFFFFFFRR"},
	"KeepOnce":    {KeepOnce("k"), func(f *wire.Frame) bool { return f.Instance|f.ReInstance == keyNumber("k") }, "FFFFFFFFR"},
	"OnlyToKind":  {OnlyToKind(), func(f *wire.Frame) bool { return f.Keep != 0 && f.Handover != 0 }, "FFFFFFFRR"},
	"WithData":    {WithData("1"), func(f *wire.Frame) bool { return f.Data == "1" }, "FFFFFFFRR"},
	"Schedule":    {Schedule("k", time.Now()), func(f *wire.Frame) bool { return f.Schedule == "k" && f.Due != 0 }, "FFFFFFRRR"},
	"Unschedule":  {Unschedule("k"), func(f *wire.Frame) bool { return f.Unschedule == "k" }, "FFFFFFRRR"},
	"PassOn":      {PassOn(Ref{To: "eve", Seq: 1}), func(f *wire.Frame) bool { return len(f.Refs) == 1 }, "RRRRRFFRR"},
	"Exclusive":   {Exclusive(), func(f *wire.Frame) bool { return f.Exclusive != 0 }, "RRRRRRFRR"},
	"StoppableBy": {StoppableBy("bob"), func(f *wire.Frame) bool { return f.StoppableBy == "bob" }, "RRRRRRFRR"},
}

func TestEachOptionWithEachCall(t *testing.T) {
	for name, option := range optionCases {
		for i, call := range optionCalls {
			synctest.Test(t, func(t *testing.T) {
				if got, want := outcomeOf(t, option, call.call), option.outcomes[i]; got != want {
					t.Errorf("%s with %s: %c, want %c", call.name, name, got, want)
				}
			})
		}
	}
}

// Programs pass on the Idempotency-Key of an HTTP request, which may have none.
func TestRequestTakesAnEmptyKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		option := optionCase{option: KeepOnce(""), inFrame: func(f *wire.Frame) bool { return f.Keep == 0 && f.ReInstance == 0 }}
		request := func(ctx context.Context, c *Client, o SendOption) error {
			return errOf(c.Request(ctx, ToClient("bob"), nil, o))
		}
		if got := outcomeOf(t, option, request); got != 'F' {
			t.Errorf("the outcome is %c, want a request without a key", got)
		}
	})
}

// outcomeOf makes one call at a fake node, and returns its letter.
func outcomeOf(t *testing.T, o optionCase, call func(context.Context, *Client, SendOption) error) byte {
	var log bytes.Buffer
	n := newNetwork(t, "a:1")
	cfg := n.config("a:1")
	cfg.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	var node *fakeConn
	c := open(t, cfg, func() { node = n.nodes["a:1"].welcome(1) })
	defer shut(t, c)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- call(ctx, c, o.option) }()
	defer cancel()
	synctest.Wait()
	if len(ended) > 0 && errors.Is(<-ended, &wire.Error{Code: wire.BadRequest}) {
		return 'R'
	}
	switch f := node.want(wire.TypeSend); {
	case strings.Contains(log.String(), "an option is ignored"):
		return 'W'
	case o.inFrame(f):
		return 'F'
	}
	return 'I'
}

func TestEveryOptionHasACase(t *testing.T) {
	files, _ := filepath.Glob("*.go")
	for _, file := range files {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range parsed.Decls {
			fn, isFunc := decl.(*ast.FuncDecl)
			if !isFunc || !fn.Name.IsExported() || fn.Type.Results.NumFields() != 1 {
				continue
			}
			result, _ := fn.Type.Results.List[0].Type.(*ast.Ident)
			if _, listed := optionCases[fn.Name.Name]; result != nil && result.Name == "SendOption" && !listed {
				t.Errorf("add %s to optionCases", fn.Name.Name)
			}
		}
	}
}
