package transport

import (
	"strings"
	"testing"

	"imroute/mesh/wire"
)

func TestSkimmer(t *testing.T) {
	long := strings.Repeat("x", 1000)
	for text, want := range map[string]skimmer{
		`{"type":"send","id":"7","payload":"` + long + `"}`:                  {Type: wire.TypeSend, ID: 7},
		` { "payload" : "` + long + `" , "id" : 7 , "type" : "join" } `:      {Type: wire.TypeJoin, ID: 7},
		`{"payload":{"id":"1","a":[",",{"type":"bye"}]},"id":"2"}`:           {ID: 2},
		`{"payload":"\\\",\"id\":\"1\",\\","id":"3","type":"send"}`:          {Type: wire.TypeSend, ID: 3},
		`{"type":"send","id":"4","payload":"` + "\xff" + `cut off`:           {Type: wire.TypeSend, ID: 4},
		`{"type":"sned","id":"first"}`:                                       {},
		`{"type":"send","id":"` + strings.Repeat("0", 100) + `5","to":"bo"}`: {Type: wire.TypeSend},
		`hello`: {},
	} {
		var s skimmer
		_, _ = s.Write([]byte(text))
		if s.Type != want.Type || s.ID != want.ID || s.Header > 200 {
			t.Errorf("%.80s: type %v, id %d, header of %d bytes", text, s.Type, s.ID, s.Header)
		}
	}
}

// FuzzSkimmer: the pieces in which a text arrives do not matter, and a payload cannot hide or forge
// the type and the id.
func FuzzSkimmer(f *testing.F) {
	f.Add([]byte(`{"type":"send","id":"7"}`), uint64(1), uint8(3))
	f.Add([]byte(`\","id":"9",}`), uint64(1<<63), uint8(40))
	f.Fuzz(func(t *testing.T, b []byte, id uint64, cut uint8) {
		skim := func(text []byte) skimmer {
			var whole, pieces skimmer
			_, _ = whole.Write(text)
			at := min(int(cut), len(text))
			_, _ = pieces.Write(text[:at])
			_, _ = pieces.Write(text[at:])
			if whole != pieces {
				t.Fatalf("%q cut at %d: %+v, but %+v as a whole", text, at, pieces, whole)
			}
			return whole
		}
		skim(b)
		frame, err := wire.AppendFrameJSON(nil, &wire.Frame{Type: wire.TypeSend, To: string(b), ID: id, Payload: b})
		if s := skim(frame); err != nil || s.Type != wire.TypeSend || s.ID != id {
			t.Fatalf("%s: %v, %d, %v", frame, s.Type, s.ID, err)
		}
	})
}
