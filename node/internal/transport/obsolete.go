package transport

import (
	"encoding/binary"
	"errors"

	"imroute/mesh/wire"
)

// ErrObsoleteSDK is the error of Codec.Login for the Go SDK of 0.1.0.
var ErrObsoleteSDK = errors.New("this SDK is too old for the cluster: build the program with imroute 0.10.0 or later")

// obsolete writes the refusal of such a login in the only form that its SDK can read: a length, and one CBOR map.
type obsolete struct{ *Binary }

func (obsolete) Append(dst []byte, f *wire.Frame) ([]byte, error) {
	const typeKey, codeKey, textKey = 0, 9, 16
	kick, err := wire.Marshal(map[int]any{typeKey: f.Type, codeKey: f.Code, textKey: f.Text})
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(kick))), kick...), err
}
