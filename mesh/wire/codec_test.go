package wire

import (
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"
	"unsafe"

	"github.com/google/go-cmp/cmp"
)

// sampleFrames holds a frame of each shape, with every field that its type has.
func sampleFrames() []Frame {
	many := []string{"lobby", "größe"}
	return []Frame{
		{Type: TypePing},
		{Type: TypeSend, To: "bob", ID: 7, Ack: AckOwner, TimeoutMS: 5000, Payload: []byte("hi")},
		{Type: TypeResult, ID: 7, Code: Delivered, Node: "n2"},
		{Type: TypeLogin, Client: "alice", Instance: 99, Attempt: 1, Version: ProtocolVersion, Token: "eyJ", Tenant: "acme", Groups: many},
		{Type: TypeDeliver, From: "a/b", To: "größe", Kind: ToGroup, ID: 1 << 63, Instance: 1 << 40, Epoch: 9, Ack: AckClient, TimeoutMS: 1, Re: 2, ReInstance: 3, Fault: 4, Payload: []byte{0, 0xff}},
		{Type: TypeResult, ID: 7, Code: Delivered, Text: "why", Count: 3, Missed: 2, MissedIDs: many, RetryMS: 5},
		{Type: TypeWelcome, Epoch: 5, Instance: 6, Node: "n1", IdleMS: 7, MaxPayload: 8, Addrs: many},
		{Type: TypePresence, Client: "bob", Online: 1, Node: "n1", Epoch: 5, Since: 1 << 41, To: FriendsList},
		{Type: TypeWatch, ID: 3, IDs: many},
		{Type: TypeSend, Slot: 1 << 31, To: "bob", ID: 8, Keep: 1, Seq: 3, Payload: []byte("hi")},
		{Type: TypeLogin, Slot: 1, Client: "alice", Instance: 99, Attempt: 1, Version: ProtocolVersion, Credit: 64},
		{Type: TypePing, Slot: 2},
		{Type: TypeAck, ToSlots: []uint32{7, 1<<32 - 1}, Instance: 9, ID: 1},
		{Type: TypeKick, Slot: 2, Code: Busy, Full: 1},
		{Type: TypeLogin, Client: "alice", Instance: 99, Attempt: 1, Version: ProtocolVersion, Bundles: 1, AgeMS: 1 << 31},
		{Type: TypePong, Sent: 1 << 50, LeaseMS: 3000},
		{Type: TypeResume, Ticket: "q8", Received: 41, Gap: 1},
		{Type: TypeStatus, To: "job-1", ID: 3, Instance: 77, End: 1},
		{Type: TypeDeclare, To: "room-*", ID: 1, Limit: 5, Rebalance: 1},
		{Type: TypeRenew, ID: 4, Token: "eyJ"},
		{Type: TypeResult, ID: 4, Code: OK, TokenMS: 1 << 31},
		{Type: TypeMembers, To: "lobby", Seq: 3, IDs: many, Left: many, Count: 4},
		{Type: TypeKick, Code: Busy, Text: "later", RetryMS: 100, Addrs: many},
		{Type: TypeSend, To: "bob", ID: 8, Keep: 1, Refs: []Ref{{ToGroup, "größe", 1 << 63}, {To: "bob", Seq: 7}}, Payload: []byte("hi")},
		{Type: TypeDeliver, From: "a", ID: 8, Instance: 9, Epoch: 2, Code: Gone, Seq: 1 << 63, At: 1 << 62, Time: 1 << 41},
		{Type: TypeEntry, From: "a", ID: 8, Instance: 9, Re: 5, Seq: 3, At: 4, Time: 5, Payload: []byte{0xa0}},
		{Type: TypeHead, To: "bob", Seq: 1 << 63, Read: 1 << 62, Seen: 1 << 61, Count: 7, First: 1 << 60},
		{Type: TypeFetch, To: "bob", Kind: ToGroup, ID: 1, Before: 1 << 63, After: 1 << 62, RefsOf: 1 << 61, Limit: 5},
	}
}

func sampleForward() Forward {
	return Forward{
		Tenant: "acme", To: "bob", Incarnation: 12, Epoch: MakeEpoch(1, 1<<40), From: "alice", Instance: 1 << 60, Counter: 256, Ack: AckOwner,
		Ref: 65536, LeftMS: 4999, Kind: ToGroup, Re: 1 << 50, ReInstance: 1 << 51, Fault: 70001, Again: 1, Payload: []byte{0, 1, 2}, Trace: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
	}
}

// checkFrame writes a frame and reads it back.
func checkFrame(t *testing.T, f *Frame) {
	t.Helper()
	b := AppendFrame([]byte("x"), f)[1:]
	if len(b) > FrameSize(f) {
		t.Errorf("%+v: FrameSize says %d, but the frame has %d bytes", f, FrameSize(f), len(b))
	}
	var back Frame
	if err := DecodeFrame(b[LengthBytes:], &back); err != nil {
		t.Fatalf("%+v: %v", f, err)
	}
	if diff := cmp.Diff(*f, back); diff != "" {
		t.Errorf("%x: %s", b, diff)
	}
	if diff := cmp.Diff(back, *back.Clone()); diff != "" {
		t.Errorf("Clone: %s", diff)
	}
}

func TestFrameRoundTrip(t *testing.T) {
	for _, f := range sampleFrames() {
		checkFrame(t, &f)
	}
}

// FrameSize sizes buffers, so every field must count for every type.
func TestFrameSize(t *testing.T) {
	for typ := TypeLogin; typ.name() != ""; typ++ {
		f := fullFrame()
		f.Type = typ
		for _, v := range jsonFields {
			switch v := v.field(&f).(type) {
			case *uint64:
				*v = math.MaxUint64
			case *uint32:
				*v = math.MaxUint32
			}
		}
		for i := range f.Refs {
			f.Refs[i].Kind, f.Refs[i].Seq = ToUser, math.MaxUint64
		}
		if n := len(AppendFrame(nil, &f)); n > FrameSize(&f) {
			t.Errorf("%s: FrameSize says %d, but the frame has %d bytes", typ, FrameSize(&f), n)
		}
	}
}

// The CBOR map in front of a payload cannot set the fields of the header.
func TestFieldsBeforePayload(t *testing.T) {
	fields := fullFrame()
	body := AppendFrame(nil, &Frame{Type: TypeSend, To: "bob", ID: 1, Keep: 1})[LengthBytes:]
	body[2] |= ackMore
	var f Frame
	if err := DecodeFrame(append(appendFields(body, fields), "hi"...), &f); err != nil {
		t.Fatal(err)
	}
	want := Frame{Type: TypeSend, To: "bob", ID: 1, Keep: 1, Seq: fields.Seq, At: fields.At, Time: fields.Time, Refs: fields.Refs, Trace: fields.Trace, Replayed: 1, Payload: []byte("hi")}
	want.Revised, want.Edited, want.Reactions = fields.Revised, fields.Edited, fields.Reactions
	want.Open, want.Incomplete, want.Imported = 1, 1, 1
	want.Schedule, want.Due, want.Unschedule = fields.Schedule, fields.Due, fields.Unschedule
	want.Digest, want.FormerKey, want.Handover = fields.Digest, fields.FormerKey, fields.Handover
	want.Data, want.Author, want.StoppableBy, want.Exclusive, want.Stopped = fields.Data, fields.Author, fields.StoppableBy, 1, 1
	if diff := cmp.Diff(want, f); diff != "" {
		t.Error(diff)
	}
	long := appendFields(body, Frame{Text: strings.Repeat("x", MaxHeader)})
	if err := DecodeFrame(long, &f); !errors.Is(err, ErrMalformed) {
		t.Errorf("fields above MaxHeader: %v", err)
	}
}

func FuzzMessageRoundTrip(f *testing.F) {
	f.Add("bob", "alice", "acme", uint64(1), uint64(2), uint64(3), uint64(0), uint8(2), uint8(1), uint32(9), []byte("p"))
	f.Add("", "", "", uint64(0), uint64(1<<63), uint64(0), uint64(1<<62), uint8(0), uint8(0), uint32(0), []byte(nil))
	f.Fuzz(func(t *testing.T, to, from, tenant string, id, instance, epoch, re uint64, kind, ack uint8, ms uint32, payload []byte) {
		if len(to) > maxName || len(from) > maxName || len(tenant) > maxName {
			return
		}
		if len(payload) == 0 {
			payload = nil
		}
		ack &= ackKeep - 1 // the other bits have a meaning of their own
		frame := Frame{Type: TypeDeliver, To: to, From: from, ID: id, Instance: instance, Epoch: Epoch(epoch), Re: re, ReInstance: re >> 1, Fault: ms >> 3, Kind: Kind(kind), Ack: AckMode(ack), TimeoutMS: ms, Payload: payload}
		checkFrame(t, &frame)
		frame.Seq, frame.Time, frame.Refs = re, id, []Ref{{Kind(kind), "größe", epoch}}
		checkFrame(t, &frame)
		frame.Type = TypeSend
		checkFrame(t, &frame)
		checkForward(t, &Forward{
			tenant, to, Incarnation(epoch), Epoch(id), from, instance, id, AckMode(ack), re, ms, Kind(kind), re,
			re >> 1, ms >> 3, 0, ack & 1, id&1 != 0, id & 1 * re,
			KeyCheck{},
			payload, nil, "", "", false, false, nil, nil, nil, nil, epoch,
		})
	})
}

func checkForward(t *testing.T, m *Forward) {
	t.Helper()
	b := AppendForward(nil, m)
	if len(b) > ForwardSize(m) {
		t.Errorf("%+v: ForwardSize says %d, but the message has %d bytes", m, ForwardSize(m), len(b))
	}
	var back Forward
	if err := DecodeForward(b, &back); err != nil {
		t.Fatalf("%+v: %v", m, err)
	}
	if diff := cmp.Diff(*m, back); diff != "" {
		t.Errorf("%x: %s", b, diff)
	}
	if diff := cmp.Diff(back, back.Clone()); diff != "" {
		t.Errorf("Clone: %s", diff)
	}
	d := AppendDeliver(nil, m, 5)
	var f Frame
	if err := DecodeFrame(d[LengthBytes:], &f); err != nil || len(d) > DeliverSize(m) {
		t.Fatalf("%+v: a deliver frame of %d bytes, DeliverSize says %d: %v", m, len(d), DeliverSize(m), err)
	}
	if diff := cmp.Diff(DeliverFrame(m, 5), f); diff != "" {
		t.Errorf("deliver: %s", diff)
	}
}

// One field at a time, so that no new field can be forgotten.
func TestEachFieldOfForward(t *testing.T) {
	m := sampleForward()
	m.Uninvited, m.Relay = true, 77
	checkForward(t, &m)
	checkForward(t, &Forward{})
	checkForward(t, &Forward{Re: 3, ReInstance: 4, ReRef: 5})
	checkForward(t, &Forward{Ref: 5, Terms: LiveTerms(true, false, true)})
	checkForward(t, &Forward{Ref: 5, Terms: LiveTerms(true, false, false)})
	all := reflect.ValueOf(m)
	for i := range all.NumField() {
		var one Forward
		reflect.ValueOf(&one).Elem().Field(i).Set(all.Field(i))
		one.Uninvited = one.Uninvited || one.Relay != 0
		checkForward(t, &one)
	}
}

// Every incomplete header is refused, and the result stays empty.
func TestCutHeaders(t *testing.T) {
	for _, f := range sampleFrames() {
		body := AppendFrame(nil, &f)[LengthBytes:]
		for n := range len(body) - len(f.Payload) {
			var got Frame
			err := DecodeFrame(body[:n], &got)
			if f.Type == TypeResult && err == nil { // all fields after the header are optional
				continue
			}
			if !errors.Is(err, ErrMalformed) || !reflect.DeepEqual(got, Frame{}) {
				t.Errorf("%s, %d bytes: %v, %+v", f.Type, n, err, got)
			}
		}
	}
	m := sampleForward()
	body := AppendForward(nil, &m)
	for n := range len(body) - len(m.Payload) {
		if err := DecodeForward(body[:n], &m); !errors.Is(err, ErrMalformed) || !reflect.DeepEqual(m, Forward{}) {
			t.Errorf("forward, %d bytes: %v", n, err)
		}
	}
	if err := DecodeForward(AppendFrame(nil, &Frame{Type: TypeSend, To: "bob", ID: 1})[LengthBytes:], &m); !errors.Is(err, ErrMalformed) {
		t.Errorf("a client's frame passed for a node's: %v", err)
	}
}

// A name that is too long must not be shortened, because the short form may be another client's
// name.
func TestLongNamesAreLeftOut(t *testing.T) {
	f := Frame{Type: TypeSend, To: strings.Repeat("x", 256), ID: 1}
	var back Frame
	if err := DecodeFrame(AppendFrame(nil, &f)[LengthBytes:], &back); err != nil || back.To != "" || back.Validate(true) == nil {
		t.Errorf("%v: to is %q", err, back.To)
	}
}

func TestLongFields(t *testing.T) {
	var f Frame
	long := AppendFrame(nil, &Frame{Type: TypeLogin, Client: "a", Token: strings.Repeat("x", MaxLoginHeader)})
	if err := DecodeFrame(long[LengthBytes:], &f); !errors.Is(err, ErrTooLarge) {
		t.Errorf("fields above MaxHeader: %v", err)
	}
}

func FuzzFrameDecode(f *testing.F) {
	for _, fr := range sampleFrames() {
		f.Add(AppendFrame(nil, &fr)[LengthBytes:])
	}
	f.Add([]byte{byte(TypeSend), 0xff})
	f.Add([]byte{byte(TypeLogin), 0xbf, 0xff})
	f.Fuzz(func(t *testing.T, body []byte) {
		var got, again Frame
		if err := DecodeFrame(body, &got); err != nil {
			if !errors.Is(err, ErrMalformed) && !errors.Is(err, ErrTooLarge) || !reflect.DeepEqual(got, Frame{}) {
				t.Fatalf("%x: %v, %+v", body, err, got)
			}
			return
		}
		if got.Validate(true) != nil && got.Validate(false) != nil {
			return
		}
		// Every client must be able to decode the encoding of a valid frame.
		b := AppendFrame(nil, &got)
		if size := FrameSize(&got); len(b) > size || len(b)-LengthBytes-len(got.Payload) > MaxHeader {
			t.Fatalf("%x: a frame of %d bytes, FrameSize says %d", body, len(b), size)
		}
		if err := DecodeFrame(b[LengthBytes:], &again); err != nil || again.Type != got.Type || again.ID != got.ID || again.To != got.To {
			t.Fatalf("%x: %v\n got %+v\nthen %+v", body, err, got, again)
		}
	})
}

func FuzzForwardDecode(f *testing.F) {
	m := sampleForward()
	f.Add(AppendForward(nil, &m))
	f.Fuzz(func(t *testing.T, body []byte) {
		var m Forward
		if DecodeForward(body, &m) == nil {
			checkForward(t, &m)
		}
	})
}

func TestStatus(t *testing.T) {
	for _, s := range []Status{
		{},
		{Code: Delivered},
		{Seq: 1, Ref: 2, Code: NotOwner, Index: 4},
		{Seq: 1 << 63, Ref: 1 << 32, Code: 0xffff, Index: 1 << 63, Missed: 1<<32 - 1},
		{Ref: 2, Code: Delivered, Index: 3, Missed: 300, MissedIDs: []string{"bob", "größe", ""}},
	} {
		b := AppendStatus(nil, &s)
		var back Status
		if err := DecodeStatus(b, &back); err != nil || !reflect.DeepEqual(s, back) || len(b) > StatusSize(&s) {
			t.Errorf("%+v: %x, back %+v, %v", s, b, back, err)
		}
		if len(s.MissedIDs) == 0 && DecodeStatus(b[:len(b)-1], &back) == nil {
			t.Errorf("%x: cut short, but accepted", b)
		}
	}
}

func FuzzStatusDecode(f *testing.F) {
	f.Add(AppendStatus(nil, &Status{Ref: 300, Code: Delivered, Index: 2, Missed: 2, MissedIDs: []string{"bob", "größe"}}))
	f.Fuzz(func(t *testing.T, body []byte) {
		var s, again Status
		if DecodeStatus(body, &s) != nil {
			return
		}
		if err := DecodeStatus(AppendStatus(nil, &s), &again); err != nil || !reflect.DeepEqual(s, again) {
			t.Fatalf("%x: %+v, then %+v, %v", body, s, again, err)
		}
	})
}

// The frames of ordinary messages must not allocate memory.
func TestCodecAllocations(t *testing.T) {
	send := Frame{Type: TypeSend, To: "bob", ID: 1, Ack: AckOwner, TimeoutMS: 5000, Payload: []byte("hi")}
	result := Frame{Type: TypeResult, ID: 1, Code: Delivered, Node: "n2"}
	m, s := sampleForward(), Status{Ref: 2, Code: Delivered, Index: 4}
	m.Trace = "" // messages without a trace context must not pay for it
	buf := make([]byte, 0, 1<<10)
	sendBytes, resultBytes := AppendFrame(nil, &send)[LengthBytes:], AppendFrame(nil, &result)[LengthBytes:]
	forwardBytes, statusBytes := AppendForward(nil, &m), AppendStatus(nil, &s)
	var f2 Frame
	var m2 Forward
	var s2 Status
	for what, do := range map[string]func(){
		"append send":    func() { AppendFrame(buf, &send) },
		"decode send":    func() { _ = DecodeFrame(sendBytes, &f2) },
		"validate send":  func() { _ = send.Validate(true) },
		"append result":  func() { AppendFrame(buf, &result) },
		"decode result":  func() { _ = DecodeFrame(resultBytes, &f2) },
		"append deliver": func() { AppendDeliver(buf, &m, 7) },
		"append forward": func() { AppendForward(buf, &m) },
		"decode forward": func() { _ = DecodeForward(forwardBytes, &m2) },
		"append status":  func() { AppendStatus(buf, &s) },
		"decode status":  func() { _ = DecodeStatus(statusBytes, &s2) },
	} {
		if n := testing.AllocsPerRun(100, do); n != 0 {
			t.Errorf("%s: %v allocations", what, n)
		}
	}
}

func BenchmarkFrameCodec(b *testing.B) {
	f := Frame{Type: TypeSend, To: "user-000123", ID: 123456, Ack: AckOwner, TimeoutMS: 5000, Payload: make([]byte, 128)}
	m := Forward{To: "user-000123", From: "user-000124", Instance: 1 << 60, Counter: 5, Incarnation: 3, Epoch: 1 << 48, Ack: AckOwner, Ref: 1 << 60, LeftMS: 5000, Payload: f.Payload}
	s := Status{Ref: 1 << 60, Code: Delivered}
	result := Frame{Type: TypeResult, ID: 123456, Code: Delivered, Node: "n2"}
	buf := make([]byte, 0, 1<<10)
	frameBytes, resultBytes := AppendFrame(nil, &f)[LengthBytes:], AppendFrame(nil, &result)[LengthBytes:]
	forwardBytes, statusBytes := AppendForward(nil, &m), AppendStatus(nil, &s)
	var f2 Frame
	var m2 Forward
	var s2 Status
	for _, c := range []struct {
		name string
		do   func()
	}{
		{"append", func() { AppendFrame(buf, &f) }},
		{"decode", func() { _ = DecodeFrame(frameBytes, &f2) }},
		{"validate", func() { _ = f.Validate(true) }},
		{"deliver", func() { AppendDeliver(buf, &m, 1<<48) }},
		{"append-result", func() { AppendFrame(buf, &result) }},
		{"decode-result", func() { _ = DecodeFrame(resultBytes, &f2) }},
		{"append-forward", func() { AppendForward(buf, &m) }},
		{"decode-forward", func() { _ = DecodeForward(forwardBytes, &m2) }},
		{"append-status", func() { AppendStatus(buf, &s) }},
		{"decode-status", func() { _ = DecodeStatus(statusBytes, &s2) }},
	} {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				c.do()
			}
		})
	}
}

// TestForwardClone: a copy shares no memory with the original, whichever names are empty.
func TestForwardClone(t *testing.T) {
	for _, names := range [][3]string{{"", "", "alice"}, {"", "bob", "alice"}, {"acme", "bob", "alice"}} {
		tenant, to := len(names[0]), len(names[0])+len(names[1])
		buf := []byte(names[0] + names[1] + names[2] + "payload")
		text := unsafe.String(&buf[0], len(buf))
		end := len(buf) - len("payload")
		m := &Forward{Tenant: text[:tenant], To: text[tenant:to], From: text[to:end], Payload: buf[end:], Instance: 7}
		c := m.Clone()
		clear(buf)
		if c.Tenant != names[0] || c.To != names[1] || c.From != names[2] || string(c.Payload) != "payload" || c.Instance != 7 {
			t.Errorf("%q: %q %q %q %q", names, c.Tenant, c.To, c.From, c.Payload)
		}
	}
}
