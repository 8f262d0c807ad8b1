package wire

import (
	"bytes"
	"reflect"
	"testing"
)

func TestHeartbeatsHaveTheBytesOfTheLibrary(t *testing.T) {
	for _, c := range []struct {
		Frame
		usual bool
	}{
		{Frame{Type: TypePing}, true},
		{Frame{Type: TypePong, Clock: 1 << 16}, true},
		{Frame{Type: TypePong, Clock: 1<<32 - 1}, true},
		{Frame{Type: TypePong, Clock: 1<<16 - 1}, false},
		{Frame{Type: TypePong, Clock: 1 << 20, Count: 3}, false},
		{Frame{Type: TypePong, Clock: 1 << 20, RetryMS: 9000}, true},
		{Frame{Type: TypePong, Clock: 1 << 20, RetryMS: 255}, false},
		{Frame{Type: TypePong, RetryMS: 9000}, false},
	} {
		body, want := AppendFrame(nil, &c.Frame)[LengthBytes:], appendFields([]byte{byte(c.Type)}, c.Frame)
		if _, usual := appendHeartbeat(nil, &c.Frame); usual != c.usual || !bytes.Equal(body, want) {
			t.Errorf("got %x, want %x; usual: %v", body, want, usual)
		}
		var back Frame
		if err := DecodeFrame(body, &back); err != nil || !reflect.DeepEqual(back, c.Frame) {
			t.Errorf("%x was read as %+v: %v", body, back, err)
		}
	}
}
