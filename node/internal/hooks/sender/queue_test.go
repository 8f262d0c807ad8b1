package sender

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

// slowBackEnd allows everything after 800 ms.
type slowBackEnd struct{ asked atomic.Int32 }

func (b *slowBackEnd) RoundTrip(r *http.Request) (*http.Response, error) {
	b.asked.Add(1)
	select {
	case <-time.After(800 * time.Millisecond):
		return &http.Response{StatusCode: http.StatusOK, ContentLength: 2, Body: io.NopCloser(strings.NewReader("{}"))}, nil
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

func TestWaitForASlotLeavesARequestItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, back := asker(t, "http://127.0.0.1/login"), new(slowBackEnd)
		a.client.Transport, a.separateWait = back, true
		var allowed atomic.Int32
		var logins sync.WaitGroup
		for range 1000 {
			logins.Go(func() {
				if _, err := a.Allowed(t.Context(), wire.ClientID{ID: "ann"}, "n1"); err == nil {
					allowed.Add(1)
				} else if wire.ErrorOf(err, wire.None).Code != wire.Overloaded {
					t.Error(err)
				}
			})
		}
		logins.Wait()
		if asked := back.asked.Load(); asked != 4*64 || allowed.Load() != asked {
			t.Errorf("%d of %d requests have succeeded", allowed.Load(), asked)
		}
	})
}

func TestTimeoutIncludesTheWaitByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := asker(t, "http://127.0.0.1/login")
		a.client.Transport = new(slowBackEnd)
		began := time.Now()
		var logins sync.WaitGroup
		for range 4 * 64 {
			logins.Go(func() { _, _ = a.Allowed(t.Context(), wire.ClientID{ID: "ann"}, "n1") })
		}
		logins.Wait()
		if took := time.Since(began); took != a.timeout {
			t.Errorf("the last question took %v, want %v", took, a.timeout)
		}
	})
}
