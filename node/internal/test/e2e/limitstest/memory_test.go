package limitstest

import (
	"encoding/base64"
	"io"
	"runtime"
	"testing"
)

// tryPages reads pages whose JSON is six times as large as their payloads. All that a call allocates
// must fit into the room that it takes.
func tryPages(t *testing.T, r *rig) {
	const payload = 1<<20 - 1000 // so that a page has two
	r.ownNode(t, nil)
	body := `{"to":"ida","keep":true,"timeout_ms":60000,"payload_b64":"` + base64.StdEncoding.EncodeToString(make([]byte, payload)) + `"}`
	for range 3 {
		must(t, r.call(t.Context(), message, body, nil))
	}
	for _, call := range []string{"GET /v1/changes", "GET /v1/users/ida/conversations/user/api"} {
		var least uint64 // the node also allocates for other things
		for range 3 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			a, err := r.begin(t.Context(), call, "")
			must(t, err)
			size, err := io.Copy(io.Discard, a.Body)
			_ = a.Body.Close()
			runtime.ReadMemStats(&after)
			if err != nil || size < 12*payload {
				t.Fatalf("%s has %d bytes: %v", call, size, err)
			}
			if used := after.TotalAlloc - before.TotalAlloc; least == 0 || used < least {
				least = used
			}
		}
		if each := r.stated[1]; least > uint64(each) {
			t.Errorf("%s allocates %d bytes, and counts as %d", call, least, each)
		}
	}
}
