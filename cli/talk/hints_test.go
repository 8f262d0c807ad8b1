package talk

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

func TestSendHintNamesTheTenant(t *testing.T) {
	o := &sendOptions{App: newWorld(t).App(nil, nil), Tenant: "acme", to: "bob"}
	var f *kit.Failure
	if err := o.show(client.Result{Code: wire.Offline}, nil); !errors.As(err, &f) || !strings.Contains(f.Hint, "--as bob --tenant acme") {
		t.Errorf("%v", f)
	}
}

func TestFullStoreIsNamed(t *testing.T) {
	o := &sendOptions{App: newWorld(t).App(nil, nil), to: "bob"}
	var f *kit.Failure
	if err := o.show(client.Result{Code: wire.Full}, nil); !errors.As(err, &f) ||
		!strings.Contains(f.Text, "the store has no free space") || !strings.Contains(f.Hint, "cluster health") {
		t.Errorf("%v", f)
	}
}

// A message that imctl itself refused has no id, so the output must not show one.
func TestRefusedHasNoID(t *testing.T) {
	for _, output := range []string{"table", "json"} {
		var out bytes.Buffer
		o := &sendOptions{App: newWorld(t).App(&out, nil, "--output="+output), to: "bob"}
		if err := o.show(client.Result{}, &wire.Error{Code: wire.TooLarge}); err == nil {
			t.Error("no error")
		}
		if s := out.String(); !strings.Contains(s, "too_large") || strings.Contains(s, "id") {
			t.Errorf("%s: %s", output, s)
		}
	}
}

// full is an output that accepts no data.
type full struct{}

func (full) Write([]byte) (int, error) { return 0, errors.New("no space left on device") }

// If the output fails, the command ends the login. The error must name the output, not the
// login.
func TestOutputEndsALogin(t *testing.T) {
	silent := listenWith(t, func(c net.Conn) {
		var f wire.Frame
		_ = wire.NewFrameReader(c, 0).Next(&f)
		_, _ = c.Write(wire.AppendFrame(nil, &wire.Frame{Type: wire.TypeWaiting, TimeoutMS: 60000}))
		_, _ = c.Read(make([]byte, 1))
		_ = c.Close()
	})
	var errs clitest.Buffer
	w := newWorld(t)
	code := w.Execute(w.App(full{}, &errs), "client", "connect", "--as", "bob", "--addr", silent)
	if e := errs.String(); code != kit.ExitError || !strings.HasPrefix(e, "imctl: cannot write the output: no space left on device") || strings.Contains(e, "login") {
		t.Errorf("%d %s", code, e)
	}
}

func TestServeLooksForTheProgram(t *testing.T) {
	code, _, errs := newWorld(t).Run("client", "serve", "clock", "--addr", "127.0.0.1:1", "--", filepath.Join(t.TempDir(), "none"))
	if code != kit.ExitError || !strings.Contains(errs, "cannot run the program") {
		t.Errorf("%d %s", code, errs)
	}
}

// A program that is killed at its time-out must be reported as late, not as failed.
func TestProgramOutOfTime(t *testing.T) {
	sleep, err := exec.LookPath("sleep")
	if err != nil {
		t.Skip(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := runProgram(ctx, []string{sleep, "60"}, client.Request{}); !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
}

func TestInterruptedCall(t *testing.T) {
	err := interruptedCall("request", "it may have been carried out, or may still be")
	if got := err.Error(); !strings.HasPrefix(got, "interrupted") || strings.Contains(got, "time") {
		t.Error(got)
	}
}
