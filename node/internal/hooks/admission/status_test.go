package admission

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/hooks"
)

// A status that need not be the hook's decision refuses nothing, and allows nothing either.
func TestStatusesThatRefuse(t *testing.T) {
	for _, c := range []struct {
		status  int
		reason  string
		refuses bool
	}{
		{401, "Authentication failed", false},
		{401, "签名错误", false},
		{401, "no links", false},
		{403, "wrong signature", true},
		{403, "", true},
		{404, "", false},
		{404, "Not Found", false},
		{404, "no such room", true},
		{405, "", false},
		{407, "who are you?", false},
	} {
		h, _ := serve(t, c.status, `{"error":"`+c.reason+`"}`, "allow")
		_, message := h.Message(t.Context(), messageOf("hi"))
		_, joining := h.Join(t.Context(), hooks.PendingJoin{Group: "lobby"})
		for _, why := range []*wire.Error{message, joining} {
			if why == nil || (why.Code == wire.Forbidden) != c.refuses {
				t.Errorf("%+v: %v", c, why)
			}
		}
	}
}
