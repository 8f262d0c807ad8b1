package gateway

import (
	"encoding/binary"
	"io"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

// The Go SDK of 0.1.0 sends and reads each frame as one CBOR map.
func TestObsoleteSDKCanReadItsRefusal(t *testing.T) {
	c := newRig(t, nil).dial()
	defer c.hangUp()
	login, err := wire.Marshal(map[int]any{0: wire.TypeLogin, 1: "ann", 5: 1, 6: 1, 18: 1})
	if err != nil {
		t.Fatal(err)
	}
	c.write(append(binary.BigEndian.AppendUint32(nil, uint32(len(login))), login...))
	answer, err := io.ReadAll(c.nc)
	if err != nil || len(answer) < wire.LengthBytes {
		t.Fatalf("the answer is %x, %v", answer, err)
	}
	var kick struct {
		Type wire.Type `cbor:"0,keyasint"`
		Code wire.Code `cbor:"9,keyasint"`
		Text string    `cbor:"16,keyasint"`
	}
	err = wire.Unmarshal(answer[wire.LengthBytes:], &kick)
	if err != nil || kick.Type != wire.TypeKick || kick.Code != wire.BadVersion || !strings.Contains(kick.Text, "0.10.0 or later") {
		t.Errorf("the answer is %+v, %v", kick, err)
	}
}
