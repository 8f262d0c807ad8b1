package wire

import (
	"encoding/json"
	"errors"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func TestFrameJSON(t *testing.T) {
	for want, f := range map[string]Frame{
		`{"type":"ping"}`: {Type: TypePing},
		`{"type":"send","to":"bob","id":"18446744073709551615","ack":"owner","timeout_ms":5000,"payload":"hi \"you\"\u0001\n"}`: {
			Type: TypeSend, To: "bob", ID: math.MaxUint64, Ack: AckOwner, TimeoutMS: 5000, Payload: []byte("hi \"you\"\x01\n"),
		},
		`{"type":"result","id":"7","code":2,"reason":"offline"}`: {Type: TypeResult, ID: 7, Code: Offline},
		`{"type":"deliver","from":"größe","id":"1","instance":"2","epoch":"3","payload_b64":"/wA="}`: {
			Type: TypeDeliver, From: "größe", ID: 1, Instance: 2, Epoch: 3, Payload: []byte{0xff, 0},
		},
		`{"type":"send","to":"bob","payload_b64":"AQEi"}`:    {Type: TypeSend, To: "bob", Payload: []byte("\x01\x01\"")},
		`{"type":"send","to":"bob","payload":"\\\\\\\"\""}`:  {Type: TypeSend, To: "bob", Payload: []byte(`\\\""`)},
		`{"type":"send","to":"bob","payload":"abc\u0001de"}`: {Type: TypeSend, To: "bob", Payload: []byte("abc\x01de")},
		`{"type":"kick","code":101,"reason":"replaced","addrs":["a:1","b:2"],"retry_ms":9,"text":"x"}`: {
			Type: TypeKick, Code: Replaced, Addrs: []string{"a:1", "b:2"}, RetryMS: 9, Text: "x",
		},
	} {
		got, err := AppendFrameJSON(nil, &f)
		if err != nil || string(got) != want {
			t.Errorf("%v\n got %s\nwant %s", err, got, want)
		}
		var back Frame
		if err := UnmarshalFrameJSON(got, &back); err != nil || !reflect.DeepEqual(back, f) {
			t.Errorf("%s: %v, %+v", got, err, back)
		}
	}
	full := fullFrame()
	b, err := AppendFrameJSON(nil, &full)
	var back Frame
	if err != nil || UnmarshalFrameJSON(b, &back) != nil || !reflect.DeepEqual(full, back) {
		t.Errorf("%s: %v, %+v", b, err, back)
	}
	all := reflect.ValueOf(full)
	for i := range all.NumField() {
		if all.Field(i).IsZero() && all.Type().Field(i).Name != "Props" { // no form has these
			t.Errorf("fullFrame lacks %s, so nothing shows that it is written", all.Type().Field(i).Name)
		}
	}
	for _, f := range []Frame{{}, {Type: 99}, {Type: TypeSend, Ack: 3}} {
		if _, err := AppendFrameJSON(nil, &f); err == nil {
			t.Errorf("%+v is written", f)
		}
	}
}

func TestUnmarshalFrameJSON(t *testing.T) {
	var f Frame
	for in, want := range map[string]Frame{
		`{"type":"send","id":9007199254740991,"to":null,"x":{"y":[1]},"reason":5}`: {Type: TypeSend, ID: maxSafeInteger},
		` {"payload":"","type":"bye"} `:                                            {Type: TypeBye},
		`{"type":"send","ticket":7,"received":true,"gap":"","resume":{}}`:          {Type: TypeSend},
		`{"type":"ack","ack":"none","payload_b64":"aGk="}`:                         {Type: TypeAck, Payload: []byte("hi")},
		`{"type":"send","payload": [1, {"a":"\n"}] }`:                              {Type: TypeSend, Payload: []byte(`[1, {"a":"\n"}]`)},
		`{"type":"ping","TO":"x"}`:                                                 {Type: TypePing},
	} {
		if err := UnmarshalFrameJSON([]byte(in), &f); err != nil || !reflect.DeepEqual(f, want) {
			t.Errorf("%s: %v, %+v", in, err, f)
		}
	}
	for in, field := range map[string]string{
		`{}`:                                            "type: missing",
		`{"type":"nonsense"}`:                           "type: ",
		`{"type":4}`:                                    "type: ",
		`{"type":"send","id":9007199254740992}`:         "id: ",
		`{"type":"send","id":"x"}`:                      "id: ",
		`{"type":"send","id":-1}`:                       "id: ",
		`{"type":"send","id":1.5}`:                      "id: ",
		`{"type":"send","instance":""}`:                 "instance: ",
		`{"type":"login","instance":12345}`:             "instance: 64-bit numbers are decimal strings",
		`{"type":"send","epoch":[]}`:                    "epoch: ",
		`{"type":"send","ack":"later"}`:                 "ack: ",
		`{"type":"send","ack":1}`:                       "ack: ",
		`{"type":"send","timeout_ms":"5"}`:              "timeout_ms: ",
		`{"type":"send","timeout_ms":4294967296}`:       "timeout_ms: ",
		`{"type":"result","code":65536}`:                "code: ",
		`{"type":"send","to":7}`:                        "to: ",
		`{"type":"kick","addrs":[1]}`:                   "addrs: ",
		`{"type":"send","payload":"","payload_b64":""}`: "payload: ",
		`{"type":"send","payload_b64":"!"}`:             "payload_b64: ",
		`{"type":"send","refs":[{"to":"a","seq":7}]}`:   "refs: ",
		`{"type":"send","refs":{}}`:                     "refs: ",
		`[]`:                                            "not a JSON object",
		`null`:                                          "type: missing",
		`{"type":"ping"} {}`:                            "not a JSON object",
		"{\"type\":\"ping\",\"x\":\"\xff\"}":            "UTF-8",
	} {
		err := UnmarshalFrameJSON([]byte(in), &f)
		if !errors.Is(err, ErrMalformed) || !strings.Contains(err.Error(), field) {
			t.Errorf("%s: %v, want a word on %q", in, err, field)
		}
		if !reflect.DeepEqual(f, Frame{}) {
			t.Errorf("%s: frame is not zero", in)
		}
	}
}

func TestFrameJSONChangesNoText(t *testing.T) {
	for member, want := range map[string]string{
		`"payload":"a\ud83d"`:            "payload",
		`"to":"\ude00"`:                  "to",
		`"ids":["a","\ud83d\u0041"]`:     "ids",
		`"refs":[{"to":"\ud83d"}]`:       "refs",
		`"reactions":[{"key":"\ud83d"}]`: "reactions",
	} {
		err := UnmarshalFrameJSON([]byte(`{"type":"send",`+member+`}`), new(Frame))
		if err == nil || !strings.HasSuffix(err.Error(), want+": half of a surrogate pair is no text") {
			t.Errorf("%s: %v", member, err)
		}
	}
	var f Frame
	err := UnmarshalFrameJSON([]byte(`{"type":"send","unknown":"\ud83d","payload":"\ud83d\ude00\ufffd\\ud83d"}`), &f)
	if err != nil || string(f.Payload) != "😀\uFFFD\\ud83d" {
		t.Errorf("%q, %v", f.Payload, err)
	}
	if err := UnmarshalFrameJSON([]byte(`[]`), &f); err == nil || !strings.HasSuffix(err.Error(), "not a JSON object") {
		t.Errorf("an array: %v", err)
	}
}

func FuzzFrameJSON(f *testing.F) {
	for _, fr := range sampleFrames() {
		b, err := AppendFrameJSON(nil, &fr)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Add([]byte(`{"type":"send","id":1,"payload":"\ud800"}`))
	f.Fuzz(func(t *testing.T, in []byte) {
		var f1, f2 Frame
		if UnmarshalFrameJSON(in, &f1) != nil {
			return
		}
		b, err := AppendFrameJSON(nil, &f1)
		if err != nil || !json.Valid(b) {
			t.Fatalf("%s → %s: %v", in, b, err)
		}
		if err := UnmarshalFrameJSON(b, &f2); err != nil || !reflect.DeepEqual(normal(&f1), normal(&f2)) {
			t.Fatalf("%s → %s: %v", in, b, err)
		}
	})
}

func TestValidate(t *testing.T) {
	good := []Frame{
		{Type: TypeLogin, Client: "alice", Instance: 1, Attempt: 1, Version: 1, Token: "t", Tenant: "acme"},
		{Type: TypeSend, To: "bob", ID: 1, Ack: AckClient, Payload: []byte("x")},
		{Type: TypeAck, Instance: 1, ID: 1},
		{Type: TypePing},
		{Type: TypeBye},
		{Type: TypeJoin, To: "lobby/a/b", ID: 1},
		{Type: TypeSend, Kind: ToAll, ID: 1},
		{Type: TypeSend, Kind: ToGroup, To: "a/b/c", ID: 1},
		{Type: TypeSend, Kind: ToPrefix, To: "a/", ID: 1},
		{Type: TypeLogin, Client: "alice", Instance: 1, Attempt: 1, Version: 1, Token: strings.Repeat("t", MaxToken), Groups: slices.Repeat([]string{strings.Repeat("g", 45)}, 64)},
		{Type: TypeWelcome, Epoch: 1, Node: "n1", IdleMS: 1, MaxPayload: 1, Addrs: []string{"a"}},
		{Type: TypeWaiting, TimeoutMS: 1},
		{Type: TypeResult, ID: 1, Code: Delivered},
		{Type: TypePong},
		{Type: TypeKick, Code: Kicked},
		{Type: TypeGoaway, Code: Draining},
	}
	for i, f := range good {
		client := i < 10
		if err := f.Validate(client); err != nil {
			t.Errorf("%s: %v", f.Type, err)
		}
		if err := f.Validate(!client); err == nil || !strings.Contains(err.Error(), f.Type.String()+": only ") {
			t.Errorf("%s from the wrong side: %v", f.Type, err)
		}
		if b := AppendFrame(nil, &f); len(b)-LengthBytes > MaxHeader {
			t.Errorf("%s: header of %d", f.Type, len(b))
		}
	}
	for want, f := range map[string]Frame{
		"type is 0":                 {},
		"type is 99":                {Type: 99},
		"login: client is missing":  {Type: TypeLogin, Instance: 1, Attempt: 1, Version: 1},
		"login: version is missing": {Type: TypeLogin, Client: "a", Instance: 1, Attempt: 1},
		"send: to is missing":       {Type: TypeSend, ID: 1},
		"send: id is missing":       {Type: TypeSend, To: "x"},
		"send: to: ":                {Type: TypeSend, To: "a*", ID: 1},
		"send: ack is 3":            {Type: TypeSend, To: "a", ID: 1, Ack: 3},
		"ack: instance is missing":  {Type: TypeAck, ID: 1},
		"ping: payload":             {Type: TypePing, Payload: []byte("x")},
		"login: token is":           {Type: TypeLogin, Client: "a", Instance: 1, Attempt: 1, Version: 1, Token: strings.Repeat("x", MaxLoginToken+1)},
		"login: tenant":             {Type: TypeLogin, Client: "a", Instance: 1, Attempt: 1, Version: 1, Tenant: "a/b"},
		"join: to is missing":       {Type: TypeJoin, ID: 1},
		"join: id is missing":       {Type: TypeJoin, To: "a"},
		"join: to: ":                {Type: TypeJoin, To: "a*", ID: 1},
		"leave: id is missing":      {Type: TypeLeave, To: "a"},
		"send: kind is 99":          {Type: TypeSend, Kind: 99, To: "a", ID: 1},
		"send: to: must be empty":   {Type: TypeSend, Kind: ToAll, To: "a", ID: 1},
		"send: to: user":            {Type: TypeSend, Kind: ToUser, To: "a/b", ID: 1},
		"send: to: prefix":          {Type: TypeSend, Kind: ToPrefix, To: "a*", ID: 1},
		"send: groups":              {Type: TypeSend, To: "a", ID: 1, Groups: []string{"g"}},
		"login: groups is not":      {Type: TypeLogin, Client: "a", Instance: 1, Attempt: 1, Version: 1, Groups: []string{"g"}, Addrs: []string{"a"}},
		"login: groups has 65":      {Type: TypeLogin, Client: "a", Instance: 1, Attempt: 1, Version: 1, Groups: slices.Repeat([]string{"g"}, 65)},
		"login: groups has 13":      {Type: TypeLogin, Client: "a", Instance: 1, Attempt: 1, Version: 1, Groups: slices.Repeat([]string{strings.Repeat("g", 250)}, 13)},
		"login: groups: ":           {Type: TypeLogin, Client: "a", Instance: 1, Attempt: 1, Version: 1, Groups: []string{"a*"}},
		"kick: addrs has":           {Type: TypeKick, Code: Busy, Addrs: make([]string, 9)},
		"send: refs is allowed":     {Type: TypeSend, To: "a", ID: 1, Refs: []Ref{{To: "b", Seq: 1}}},
		"send: refs: want":          {Type: TypeSend, To: "a", ID: 1, Keep: 1, Refs: []Ref{{To: "b"}}},
		"send: refs has 101":        {Type: TypeSend, To: "a", ID: 1, Keep: 1, Refs: slices.Repeat([]Ref{{To: "b", Seq: 1}}, 101)},
		"send: refs has 16":         {Type: TypeSend, To: "a", ID: 1, Keep: 1, Refs: slices.Repeat([]Ref{{To: strings.Repeat("b", 250), Seq: 1}}, 16)},
		"send: keep is 2":           {Type: TypeSend, To: "a", ID: 1, Keep: 2},
		"join: keep is allowed":     {Type: TypeJoin, Kind: ToService, To: "a", ID: 1, Keep: 1},
		"sync: id is missing":       {Type: TypeSync},
		"sync: refs is not":         {Type: TypeSync, ID: 1, Refs: []Ref{{To: "b", Seq: 1}}},
		"fetch: kind is all":        {Type: TypeFetch, Kind: ToAll, To: "a", ID: 1},
		"mark: seq is missing":      {Type: TypeMark, To: "a", ID: 1},
		"recall: id is missing":     {Type: TypeRecall, To: "a", Seq: 1},
	} {
		if err := f.Validate(f.Type != TypeKick); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	// The largest valid header must fit.
	id := strings.Repeat("x", MaxClientID)
	addr := strings.Repeat("a", maxAddr)
	f := Frame{
		Type: TypeLogin, Client: id, To: id, From: id, ID: math.MaxUint64, Instance: math.MaxUint64, Attempt: math.MaxUint64, Ack: AckClient,
		TimeoutMS: math.MaxUint32, Code: 65535, Epoch: math.MaxUint64, Node: strings.Repeat("n", maxNodeName), Token: strings.Repeat("t", MaxToken),
		IdleMS: math.MaxUint32, Addrs: []string{addr, addr, addr, addr, addr, addr, addr, addr}, RetryMS: math.MaxUint32, Text: strings.Repeat("t", MaxText),
		MaxPayload: math.MaxUint32, Version: math.MaxUint32, Tenant: strings.Repeat("t", MaxTenant), Kind: ToUser, Count: math.MaxUint32,
		Keep: 1, Seq: math.MaxUint64, At: math.MaxUint64, Time: math.MaxUint64, RefsOf: math.MaxUint64, Before: math.MaxUint64, After: math.MaxUint64,
		Limit: math.MaxUint32, Read: math.MaxUint64, Seen: math.MaxUint64, First: math.MaxUint64,
	}
	if err := f.Validate(true); err != nil {
		t.Error(err)
	}
	if n := len(AppendFrame(nil, &f)) - LengthBytes; n > MaxHeader {
		t.Errorf("a header of %d bytes validates", n)
	}
}

// normal replaces empty values by nil, because the codecs do not distinguish them.
func normal(v any) any {
	switch v := v.(type) {
	case *Frame:
		if len(v.Addrs) == 0 {
			v.Addrs = nil
		}
		if len(v.Groups) == 0 {
			v.Groups = nil
		}
		if len(v.IDs) == 0 {
			v.IDs = nil
		}
		if len(v.MissedIDs) == 0 {
			v.MissedIDs = nil
		}
		if len(v.Refs) == 0 {
			v.Refs = nil
		}
		if len(v.Payload) == 0 {
			v.Payload = nil
		}
	}
	return v
}

func fullFrame() Frame {
	return Frame{
		Type: TypeDeliver, Client: "a/b", To: "bob", From: "alice/phone", ID: 1 << 63, Instance: 0x1122334455667788, Attempt: 24,
		Ack: AckClient, TimeoutMS: 70000, Code: Replaced, Epoch: MakeEpoch(2, 300), Node: "n1", Token: strings.Repeat("t", 300),
		IdleMS: 30000, Addrs: []string{"127.0.0.1:7000", ""}, RetryMS: 255, Text: "größe", MaxPayload: 1 << 20, Version: 1, Tenant: "acme",
		Kind: ToGroup, Groups: []string{"lobby", "größe"}, Count: 70000, Re: 1 << 50, ReInstance: 1 << 51, Fault: 70001,
		IDs: []string{"bob", "größe"}, Online: 1, Since: 1 << 41, Missed: 70001, MissedIDs: []string{"bob/web", "größe"}, Clock: 77, IfFree: 1,
		Keep: 1, Seq: 1 << 49, At: 1 << 50, Time: 1 << 41, Refs: []Ref{{ToGroup, "größe", 1 << 55}, {To: "bob", Seq: 7}}, RefsOf: 3, Before: 4, After: 5, Limit: 6,
		Data: `"größe"`, AllHistory: 1, Order: 115, IfVersion: 116, RoomAt: 1 << 53,
		Revised: 1 << 52, Edited: 1 << 42, Offset: 70002, Open: 1, End: 1, Incomplete: 1, Key: "größe", Reactions: []Reaction{{"größe", 70000, true}, {"+1", 1, false}},
		Slot: 70003, Slots: 1, Fenced: 1, Sent: 1 << 43, LeaseMS: 3000, Credit: 70004, Rebalance: 1,
		Bundles: 1, ToSlots: []uint32{7, 70005}, AgeMS: 70006, Full: 1, HidesSender: 1, Public: 1,
		Schedule: "größe", Due: 1 << 44, Unschedule: "größer", Digest: 1 << 45, FormerKey: 1 << 63,
		Resume: 1, Receipts: 1, Gap: 1, Ticket: "größe", Received: 1 << 54,
		Exclusive: 1, Stopped: 1, Author: 1 << 60, StoppableBy: "größe", Claim: ClaimWon,
		Muted: 1, OwnData: "größe", OwnAt: 1 << 51, SetMuted: 1, SetOwnData: 1, LastSeen: 1 << 41, Imported: 1,
		Read: 8, Seen: 9, First: 10, TokenMS: 11, Revision: 12, Replayed: 1, FromNow: 1, Recount: 1, Request: 1, Once: 1, Background: 1,
		Foreground: 1, Progress: 1, Handover: 1, Description: "größe", WaitMS: 3000, Addr: "n1:7902", Left: []string{"dan", "größe"},
		Trace: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", Payload: []byte("hello"),
	}
}
