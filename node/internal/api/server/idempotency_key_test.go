package server

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"imroute/node/admin"
)

func TestIdempotencyKeyHeader(t *testing.T) {
	s, _ := pair(t, withService(t))
	post := func(path, body, key string) (int, string) {
		status, answer, _ := raw(t, s, http.MethodPost, path, body, admin.IdempotencyKeyHeader, key)
		return status, answer
	}
	const (
		plain = `{"to":"bob","payload":"hi","timeout_ms":60000}`
		keyed = `{"to":"bob","payload":"hi","timeout_ms":60000,"key":"order-17"}`
	)
	for _, call := range [][2]string{{plain, "order-17"}, {plain, `"order-17"`}, {keyed, ""}, {keyed, "order-17"}} {
		var result admin.SendResult
		_, answer := post("/v1/messages", call[0], call[1])
		if err := json.Unmarshal([]byte(answer), &result); err != nil || result.Result != "stored" || result.Seq != 1 {
			t.Errorf("%s with the header %q: got %s", call[0], call[1], answer)
		}
	}
	for _, refused := range []struct{ path, body, key, text string }{
		{"/v1/messages", keyed, "order-18", "in one place"},
		{"/v1/messages", plain, `""`, "not empty"},
		{"/v1/requests", keyed, "order-18", "in one place"},
		{"/v1/requests", `{"to":"billing","kind":"service","payload":"hi"}`, "order-17", "not for a service"},
		{"/v1/messages/many", `{"to":["bob"],"payload":"hi"}`, "order-17", "takes no header"},
		{"/v1/mqtt/publish", `{"topic":"lamp","payload":"on"}`, "order-17", "takes no header"},
	} {
		if status, answer := post(refused.path, refused.body, refused.key); status != http.StatusBadRequest || !strings.Contains(answer, refused.text) {
			t.Errorf("%+v: got %d %s", refused, status, answer)
		}
	}
}
