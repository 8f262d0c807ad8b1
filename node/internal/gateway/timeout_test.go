package gateway

import (
	"strings"
	"testing"

	"imroute/mesh/wire"
)

func TestTimeoutAboveTheLimitIsRefused(t *testing.T) {
	both(t, nil, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		r.login(c, "ann")
		now := int64(clockField())
		valid := []wire.Frame{
			{TimeoutMS: 60_000},
			{TimeoutMS: wire.Deadline(600_000, now)}, // as from an older SDK with a long default
			{TimeoutMS: 600_000, Payload: make([]byte, wire.SlowUpload+1)},
		}
		invalid := []wire.Frame{{TimeoutMS: 60_001}, {TimeoutMS: 60_001, Keep: 1}}
		for i, f := range append(valid, invalid...) {
			f.Type, f.To, f.ID = wire.TypeSend, "bob", uint64(i+1)
			c.send(&f)
		}
		for id := uint64(len(valid)) + 1; id <= uint64(len(valid)+len(invalid)); {
			switch result := expect(t, c, wire.TypeResult); {
			case result.ID <= uint64(len(valid)) && result.Code != wire.BadRequest:
			case result.ID == id && result.Code == wire.BadRequest && strings.Contains(result.Text, "at most 60 s"):
				id++
			default:
				t.Fatalf("message %d: %v %s", result.ID, result.Code, result.Text)
			}
		}
	})
}
