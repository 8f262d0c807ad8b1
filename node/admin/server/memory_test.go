package server

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"imroute/node/internal/budget"
)

// useUp takes all of a budget, and fails if a call has not given its share back.
func useUp(t *testing.T, b *budget.Budget, size int) (release func()) {
	t.Helper()
	var halves [2]budget.Share
	for i := range halves {
		var err error
		if halves[i], err = b.Take(t.Context(), size/2); err != nil {
			t.Fatal(err)
		}
	}
	return func() {
		halves[0].Release()
		halves[1].Release()
	}
}

func TestLargeCallsWaitForRoom(t *testing.T) {
	s := start(t, filled(&fake{}), func(c *config) { c.RoomWait = time.Millisecond })
	send := func(size int) string { return `{"to":"a","payload":"` + strings.Repeat("x", size) + `"}` }
	for _, c := range []struct {
		method, path, body string
		large              bool
	}{
		{"GET", "/v1/changes", "", true},
		{"GET", "/v1/users/a/conversations/user/b", "", true},
		{"POST", "/v1/messages", send(1 << 20), true},
		{"POST", "/v1/messages", send(1 << 10), false},
		{"GET", "/v1/nodes", "", false},
		{"GET", "/readyz", send(1 << 20), false},
	} {
		bodies, pages := useUp(t, s.bodies, bodyBytes), useUp(t, s.pages, pageBytes)
		if code, out, _ := raw(t, s, c.method, c.path, c.body); (code == http.StatusTooManyRequests) != c.large {
			t.Errorf("%s with %d bytes and without room: %d %s", c.path, len(c.body), code, out)
		}
		bodies()
		pages()
		if code, out, _ := raw(t, s, c.method, c.path, c.body); code == http.StatusTooManyRequests {
			t.Errorf("%s with %d bytes: %d %s", c.path, len(c.body), code, out)
		}
	}
}
