package livecheck

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
)

func TestCheck(t *testing.T) {
	for events, sound := range map[string]bool{
		"0 1 2": true, "0 gap 2": true, "0 2 gap": true, "0 1 wait gap": true, "0 gap 2 1": true,
		"0 2": false, "0 1": false, "0 2 wait gap": false, "0 1 1 2": false, "0 2 1": false,
	} {
		synctest.Test(t, func(t *testing.T) {
			r, room := new(Record), client.ToGroup("room")
			m := &Member{r: r, wants: []client.Address{room}, got: map[int]time.Time{}, last: map[stream]int{}}
			r.members = append(r.members, m)
			for i := range 3 {
				r.messages = append(r.messages, &message{stream{to: room}, i, time.Now(), wire.Delivered})
			}
			for event := range strings.FieldsSeq(events) {
				switch event {
				case "gap":
					m.Resumed(true)
				case "wait":
					time.Sleep(2 * gapDelay)
				default:
					m.receive(client.Message{Payload: []byte(event)})
				}
			}
			if err := r.Check(); (err == nil) != sound {
				t.Errorf("%s: %v", events, err)
			}
		})
	}
}
