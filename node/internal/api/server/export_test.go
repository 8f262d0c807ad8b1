package server

import (
	"net/http"
	"testing"
)

func TestExportsAreLimited(t *testing.T) {
	s := start(t, withoutService(), nil)
	s.exports.TryTake(anOperator, maxExports)
	code, body, _ := raw(t, s, http.MethodGet, "/v1/users/eve/export", "", "Authorization", "Bearer "+testToken)
	if code != http.StatusTooManyRequests {
		t.Errorf("%d %s", code, body)
	}
}
