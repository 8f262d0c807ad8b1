package hook

import (
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/backend"
)

func TestMeaningOf401(t *testing.T) {
	for _, c := range []struct {
		status        int
		reason, on401 string
		refuses, hint bool
	}{
		{401, "Authentication failed", "", true, true},
		{401, "Authentication failed", "refusal", true, false},
		{401, "Authentication failed", "failure", false, false},
		{401, "签名错误", "failure", false, false},
		{401, "wrong signature", "", false, false},
		{403, "no links", "", true, false},
		{403, "no links", "failure", true, false},
	} {
		h, _ := serve(t, c.status, `{"error":"`+c.reason+`"}`, "allow")
		h.cfg.On401 = c.on401
		if _, why := h.Message(t.Context(), messageOf("hi")); why == nil || why.Code != wire.Forbidden || h.Hints() != nil {
			t.Errorf("%+v: a client that can try again gets %v, and the hints are %q", c, why, h.Hints())
		}
		ctx := Irrevocable(t.Context())
		_, ofMessage := h.Message(ctx, messageOf("hi"))
		for _, why := range []*wire.Error{ofMessage, h.Join(ctx, backend.PendingJoin{Group: "lobby"})} {
			if why == nil || (why.Code == wire.Forbidden) != c.refuses {
				t.Errorf("%+v: %v", c, why)
			}
		}
		if hints := strings.Join(h.Hints(), "\n"); strings.Contains(hints, "--hook-401 failure") != c.hint {
			t.Errorf("%+v: hints %q", c, hints)
		}
	}
}
