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
		"0 2 repeat 1": true, "0 2 repeat missed": true,
		"0 2 repeat": false, "0 2 missed": false, "0 2 repeat 1 1": false,
		"0 offline 2": true, "0 offline 1 2": false, "0 offline gap 2 1": false,
	} {
		synctest.Test(t, func(t *testing.T) {
			r, room := new(Record), client.ToGroup("room")
			m := &Member{r: r, name: "bob", wants: []client.Address{room}, got: map[int]time.Time{}, late: map[int]bool{}, last: map[stream]int{}}
			r.members = append(r.members, m)
			for i := range 3 {
				r.messages = append(r.messages, &message{to: room, number: i, sent: time.Now(), code: wire.Delivered})
			}
			for event := range strings.FieldsSeq(events) {
				switch event {
				case "gap":
					m.Resumed(true)
				case "repeat":
					r.messages[1].reconnected = true
				case "missed":
					r.messages[1].missed = []string{"bob"}
				case "offline":
					r.messages[1].code = wire.Offline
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
