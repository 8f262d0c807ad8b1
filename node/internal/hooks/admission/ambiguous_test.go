package admission

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/hooks"
)

func TestMeaningOf401(t *testing.T) {
	for _, c := range []struct {
		status  int
		reason  string
		refuses bool
	}{
		{401, "Authentication failed", false},
		{401, "签名错误", false},
		{401, "no links", false},
		{403, "wrong signature", true},
	} {
		h, _ := serve(t, c.status, `{"error":"`+c.reason+`"}`, "allow")
		_, revocable := h.Message(t.Context(), messageOf("hi"))
		ctx := Irrevocable(t.Context())
		_, irrevocable := h.Message(ctx, messageOf("hi"))
		_, joining := h.Join(ctx, hooks.PendingJoin{Group: "lobby"})
		for _, why := range []*wire.Error{revocable, irrevocable, joining} {
			if why == nil || (why.Code == wire.Forbidden) != c.refuses {
				t.Errorf("%+v: %v", c, why)
			}
		}
	}
}
