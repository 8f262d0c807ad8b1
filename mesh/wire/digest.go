package wire

import (
	"crypto/sha256"
	"encoding/binary"
)

// digestBits lets JavaScript's numbers hold a digest, because it also serves as the counter of a message's id.
const digestBits = 52

// Digest stands for the content of a request or a job that has a key. A key that comes again with another digest is
// refused. The result is above 1, and tells nothing about the content to somebody who lacks the key.
//
// Stores keep digests, so the calculation must never change.
func Digest(key uint64, payload []byte, data string, refs []Ref) uint64 {
	sum := sha256.New()
	write := func(number uint64, part []byte) {
		sum.Write(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, number), uint64(len(part))))
		sum.Write(part)
	}
	write(key, payload)
	write(uint64(len(refs)), []byte(data))
	for _, r := range refs {
		write(r.Seq, append([]byte{byte(r.Kind)}, r.To...))
	}
	return max(binary.BigEndian.Uint64(sum.Sum(nil))>>(64-digestBits), 2)
}
