package testcluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/testdata/kit/wait"
)

// Serves makes u an instance of a service.
func (u *User) Serves(name string, h client.Handler, opts ...client.ServeOption) *client.Service {
	u.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Patience)
	defer cancel()
	s, err := u.Serve(ctx, name, h, opts...)
	if err != nil {
		u.T.Fatalf("%v serves %s: %v", u.ID(), name, err)
	}
	return s
}

func (u *User) TryRequest(to client.Address, text string, timeout time.Duration) (client.Reply, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*wait.Patience)
	defer cancel()
	return u.Request(ctx, to, []byte(text), client.WithTimeout(min(timeout, wire.MaxTimeout)))
}

func (u *User) MustRequest(to client.Address, text, want string) client.Reply {
	u.T.Helper()
	r, err := u.TryRequest(to, text, wait.Patience)
	if err != nil || want != "" && string(r.Payload) != want {
		u.T.Fatalf("%v asks %s %s: %q, %v, want %q", u.ID(), to, text, r.Payload, err, want)
	}
	return r
}

func (u *User) RefusedRequest(to client.Address, timeout time.Duration, want ...wire.Code) {
	u.T.Helper()
	r, err := u.TryRequest(to, "x", timeout)
	var we *wire.Error
	if !errors.As(err, &we) {
		u.T.Fatalf("%v asks %s: %q, %v, want %v", u.ID(), to, r.Payload, err, want)
	}
	if slices.Contains(want, we.Code) {
		return
	}
	u.T.Fatalf("%v asks %s: %v, want %v", u.ID(), to, err, want)
}

func Echo(name string) client.Handler {
	return func(_ context.Context, r client.Request) ([]byte, error) {
		return []byte(name + ":" + r.From + ":" + string(r.Payload)), nil
	}
}
