package wire

// Names that earlier releases had in this package. docs/reference/releases.md lists those that are gone.

// AllScopes has every scope that this release knows.
//
// Deprecated: use [ScopeAdmin], which includes all others.
const AllScopes Scope = 1<<len(scopeNames) - 1

// DefaultReadBuffer is the size in bytes of a FrameReader's first buffer.
//
// Deprecated: a FrameReader sizes its buffer itself.
const DefaultReadBuffer = readBufferSize

// Known yields every result code with its name and class, in no order.
//
// Deprecated: use [Code.String] and [Code.Class].
func Known(yield func(Code, string, Class) bool) {
	for c, e := range codes {
		if !yield(c, e.name, e.class) {
			return
		}
	}
}

// MarshalFrameJSON returns f as one JSON object.
//
// Deprecated: use [AppendFrameJSON].
func MarshalFrameJSON(f *Frame) ([]byte, error) { return AppendFrameJSON(nil, f) }

// UnmarshalFirst decodes one CBOR value and returns the rest, which shares memory with b.
//
// Deprecated: use [Unmarshal], or UnmarshalFirst of the package cbor.
func UnmarshalFirst(b []byte, v any) ([]byte, error) { return decMode.UnmarshalFirst(b, v) }

// AppendFrameHeader appends a frame without its payload. The length in front counts the payload,
// which the caller writes next.
//
// Deprecated: use [AppendFrame].
func AppendFrameHeader(dst []byte, f *Frame) []byte {
	dst = AppendFrame(dst, f)
	return dst[:len(dst)-len(f.Payload)]
}

// AppendSend appends a send frame to a client.
//
// Deprecated: use [AppendFrame].
func AppendSend(dst []byte, to string, id uint64, ack AckMode, timeoutMS uint32, payload []byte) []byte {
	return AppendFrame(dst, &Frame{Type: TypeSend, To: to, ID: id, Ack: ack, TimeoutMS: timeoutMS, Payload: payload})
}

// SendSize is an upper bound in bytes of what AppendSend appends.
//
// Deprecated: use [FrameSize].
func SendSize(to string, payload int) int { return FrameSize(&Frame{Type: TypeSend, To: to}) + payload }

// DecodeSend decodes body into f, and reports whether it is a valid send frame.
//
// Deprecated: use [DecodeFrame] and [Frame.Validate].
func DecodeSend(body []byte, f *Frame) bool {
	return DecodeFrame(body, f) == nil && f.Type == TypeSend && f.Validate(true) == nil
}

// DecodeDeliver decodes body into f, and reports whether it is a valid deliver frame.
//
// Deprecated: use [DecodeFrame] and [Frame.Validate].
func DecodeDeliver(body []byte, f *Frame) bool {
	return DecodeFrame(body, f) == nil && f.Type == TypeDeliver && f.Validate(false) == nil
}

// NextSend reads the next frame into f and returns f. It leaves the second frame alone.
//
// Deprecated: use [FrameReader.Next].
func (fr *FrameReader) NextSend(f, _ *Frame) (*Frame, error) { return f, fr.Next(f) }

// NextDeliver reads the next frame into f and returns f. It leaves the second frame alone.
//
// Deprecated: use [FrameReader.Next].
func (fr *FrameReader) NextDeliver(f, _ *Frame) (*Frame, error) { return f, fr.Next(f) }

// ReadPast does nothing.
//
// Deprecated: [FrameReader.Next] always skips a payload that is too large.
func (fr *FrameReader) ReadPast(int) {}

// Hashes returns the results of Hash and HashID.
//
// Deprecated: use [ClientID.Hash] and [ClientID.HashID].
func (c ClientID) Hashes() (user, id uint64) { return c.Hash(), c.HashID() }

// Add counts one more missed recipient, and keeps a copy of its id if there is room.
//
// Deprecated: use [Missed.Join].
func (m *Missed) Add(id string) { m.Join(Missed{Count: 1, IDs: []string{id}}) }

// Verdict returns the code of the reply and, with NotLeader, whom to ask instead.
//
// Deprecated: use [ProposeReply.Answer].
func (r *ProposeReply) Verdict() (Code, NodeID) { return r.Answer() }

// Verdict returns the code of the reply and, with NotLeader, whom to ask instead.
//
// Deprecated: use [ReadReply.Answer].
func (r *ReadReply) Verdict() (Code, NodeID) { return r.Answer() }

// Verdict returns the code of the reply and, with NotLeader, whom to ask instead.
//
// Deprecated: use [RenewReply.Answer].
func (r *RenewReply) Verdict() (Code, NodeID) { return r.Answer() }
