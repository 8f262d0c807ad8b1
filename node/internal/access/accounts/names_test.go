package accounts

import (
	"strings"
	"testing"
)

// FuzzNamesIn: an id never yields other names than its own, whose rights might be fewer.
func FuzzNamesIn(f *testing.F) {
	f.Add("", "kitchen")
	f.Add("a~b+", "floor/1~%41\xff")
	f.Add(strings.Repeat("/", 50), strings.Repeat("x", 300))
	f.Fuzz(func(t *testing.T, user, clientID string) {
		id := Named(user, clientID).ID().ID
		gotUser, gotID, ok := namesIn(id)
		if ok == strings.Contains(id, "%%") || ok && (gotUser != user || gotID != clientID) {
			t.Errorf("%q gives %q, %q, %t", id, gotUser, gotID, ok)
		}
	})
}

func TestGenerated(t *testing.T) {
	for id, want := range map[string]bool{
		"auto-abcdefgh234567ab": true, "mosq-Ab3dEf6hIj9lMn2pQr": true, "mosqpub/4711-pi": true, "mqttjs_0a1b2c3d": true,
		"kitchen": false, "auto-door": false, "shelly1-0a1b2c3d": false, "mqttjs_kitchen": false,
	} {
		if Generated(Named("meter", id).ID().ID) != want {
			t.Errorf("%s: want %t", id, want)
		}
	}
}
