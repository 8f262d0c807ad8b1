package server

import (
	"net/http"
	"strings"
	"testing"

	"imroute/node/admin"
)

func TestWaitingNodeOnlyReportsItsState(t *testing.T) {
	b := &stub{levelErr: admin.Errorf(admin.StatusUnavailable, "this node waits for feature level 15")}
	s := start(t, b, nil)
	for _, path := range []string{"/healthz", "/v1/version", "/v1/cluster", "/v1/nodes"} {
		if code, body, _ := raw(t, s, http.MethodGet, path, ""); code != http.StatusOK {
			t.Errorf("%s: %d %s", path, code, body)
		}
	}
	reported := b.count()
	for _, call := range []string{
		"POST /v1/messages", "PUT /v1/bans/eve", "GET /v1/users/ann/conversations", "GET /v1/cluster/backup", "POST /v1/api-keys",
	} {
		method, path, _ := strings.Cut(call, " ")
		if code, body, _ := raw(t, s, method, path, ""); code != http.StatusServiceUnavailable || !strings.Contains(body, "feature level 15") {
			t.Errorf("%s: %d %s", call, code, body)
		}
	}
	if b.count() != reported {
		t.Error("a refused call has reached the service")
	}
}
