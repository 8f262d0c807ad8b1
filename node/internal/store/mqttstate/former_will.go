package mqttstate

// A new connection cancels a delayed will, but its node may still refuse it after the Open. So the will is
// put aside until the Close says whether the client was welcomed.

// formerWill is the row of a will that was put aside. It does not count against a quota, because the new
// connection's will takes its place there.
type formerWill struct {
	Will *Will `cbor:"1,keyasint"`
	Due  int64 `cbor:"2,keyasint"` // in milliseconds since 1970
}

// cancelWill takes the will from an absent session that a connection resumes.
func (b *batch) cancelWill(s *session) {
	if s.will != nil && b.revised() {
		s.former = &formerWill{s.will, s.willTime()}
		b.set(s.key(partFormer), s.former)
	}
	b.setWill(s, nil)
}

// settleFormerWill gives it back to the session of a refused connection, with the rest of its delay.
func (b *batch) settleFormerWill(s *session, refused bool) {
	f := s.former
	if f == nil {
		return
	}
	s.former = nil
	b.delete(s.key(partFormer))
	if refused {
		w := *f.Will
		w.Delay = uint32(max(f.Due-b.now+500, 0) / 1000)
		b.setWill(s, &w)
	}
}
