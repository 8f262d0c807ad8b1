package store

import (
	"bytes"
	"os"
	"testing"
)

func TestFrozenChangeWithProps(t *testing.T) {
	frozen, err := os.ReadFile("../../../testdata/formats/4/ledger/change-with-props")
	if err != nil {
		t.Fatal(err)
	}
	var c Change
	err = c.UnmarshalBinary(frozen)
	props, payload := c.Content()
	if err != nil || string(props) != "props" || string(payload) != "text" || !bytes.Equal(c.AppendTo(nil), frozen) {
		t.Errorf("%q and %q of %+v, %v", props, payload, c, err)
	}
}

func FuzzContent(f *testing.F) {
	f.Add([]byte("props"), []byte("text"))
	f.Add([]byte{}, []byte{0xff, 0xff})
	f.Fuzz(func(t *testing.T, props, payload []byte) {
		var op Op
		op.SetContent(props, payload)
		if a, b := op.Content(); !bytes.Equal(a, props) || !bytes.Equal(b, payload) {
			t.Errorf("%q and %q", a, b)
		}
		(&Op{HasProps: true, Payload: payload}).Content() // damaged
	})
}
