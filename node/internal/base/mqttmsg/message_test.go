package mqttmsg

import (
	"os"
	"reflect"
	"testing"
)

var sample = Message{
	Topic: "a/b", From: "alice", QoS: 2, Retain: true, Expires: 300, At: 7, Properties: []byte{1, 1}, Payload: []byte("hi"),
}

// frozen is sample as disks hold it.
const frozen = "\x06\xac\x02\x07\x03a/b\x05alice\x02\x01\x01hi"

func TestFormatStays(t *testing.T) {
	if got := sample.Append(nil); string(got) != frozen {
		t.Errorf("encoded as %q, want %q", got, frozen)
	}
	got, err := Decode([]byte(frozen))
	if err != nil || !reflect.DeepEqual(*got, sample) {
		t.Errorf("decoded as %+v, %v", got, err)
	}
}

func TestFrozenRestrictedMessage(t *testing.T) {
	frozen, err := os.ReadFile("../../../../testdata/formats/9/restricted-message")
	if err != nil {
		t.Fatal(err)
	}
	want := &Message{Topic: "room", From: "ann", QoS: 1, Retain: true, Restricted: true, At: 7, Payload: []byte("hi")}
	if got, err := Decode(frozen); err != nil || !reflect.DeepEqual(got, want) || string(want.Append(nil)) != string(frozen) {
		t.Errorf("got %+v: %v", got, err)
	}
}

func TestCutShort(t *testing.T) {
	for n := range len(frozen) - len(sample.Payload) {
		if m, err := Decode([]byte(frozen[:n])); err == nil {
			t.Errorf("%d bytes gave %+v", n, m)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(frozen))
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := Decode(b)
		if err != nil {
			return
		}
		encoded := m.Append(nil)
		again, err := Decode(encoded)
		if err != nil || !reflect.DeepEqual(m, again) || len(encoded) > m.Size() {
			t.Fatalf("%+v came back as %+v, %v, from %d bytes", m, again, err, len(encoded))
		}
	})
}

func TestMatchTakesTheBestOfAll(t *testing.T) {
	m := &Message{From: "alice", QoS: 1, Retain: true}
	var got Match
	got.Add(&Subscription{QoS: 2, ID: 4}, m, "alice")
	got.Add(&Subscription{RetainAsPublished: true, ID: 9}, m, "alice")
	if got.Add(&Subscription{NoLocal: true, ID: 5}, m, "alice") {
		t.Error("a subscription with No Local took the client's own message")
	}
	if want := (Match{QoS: 1, Retain: true, IDs: []uint32{4, 9}}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
