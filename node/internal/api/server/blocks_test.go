package server

import (
	"context"
	"reflect"
	"testing"

	"imroute/mesh/wire"
)

func (f *fake) SetBlocked(ctx context.Context, user wire.ClientID, other string, blocked bool) error {
	return f.called(ctx, "SetBlocked", user, other, blocked)
}

func (f *fake) Blocked(ctx context.Context, user wire.ClientID) ([]string, error) {
	return []string{"bob"}, f.called(ctx, "Blocked", user)
}

func TestBlockCalls(t *testing.T) {
	b := &fake{}
	_, c := pair(t, b)
	ann := wire.ClientID{Tenant: "acme", ID: "ann"}
	for blocked, change := range map[bool]func(context.Context, wire.ClientID, string) error{true: c.Block, false: c.Unblock} {
		err := change(t.Context(), ann, "a b?")
		if _, args := b.last(); err != nil || !reflect.DeepEqual(args, []any{ann, "a b?", blocked}) {
			t.Errorf("the backend saw %v: %v", args, err)
		}
	}
	if got, err := c.Blocked(t.Context(), ann); err != nil || got.Tenant != "acme" || !reflect.DeepEqual(got.Blocked, []string{"bob"}) {
		t.Errorf("%+v, %v", got, err)
	}
}
