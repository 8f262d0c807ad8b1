package server

import (
	"net/http"
	"testing"

	"imroute/node/internal/api/chat"
)

func TestExportsAreLimited(t *testing.T) {
	s := start(t, &fake{}, func(cfg *config) { cfg.Chat = chat.RefTo(&chat.Calls{}) })
	s.exports.TryTake(anOperator, maxExports)
	code, body, _ := raw(t, s, http.MethodGet, "/v1/users/eve/export", "", "Authorization", "Bearer "+testToken)
	if code != http.StatusTooManyRequests {
		t.Errorf("%d %s", code, body)
	}
}
