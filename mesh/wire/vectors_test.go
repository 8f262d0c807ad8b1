package wire

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the golden files anew")

const vectorDir = "../../testdata/wire"

// golden compares a file of testdata/wire with the expected contents.
func golden(t *testing.T, name, want string) {
	t.Helper()
	path := filepath.Join(vectorDir, name)
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(bytes.ReplaceAll(got, []byte("\r\n"), []byte("\n"))) != want {
		t.Errorf("%s differs from what this version writes. The protocol must not change by accident; if it grew, run: go test ./mesh/wire -update", path)
	}
}

// grouped writes hex digits in readable groups, with a separator at each given offset.
func grouped(b []byte, cuts ...int) string {
	var parts []string
	from := 0
	for _, c := range append(cuts, len(b)) {
		if c > from {
			parts = append(parts, hex.EncodeToString(b[from:c]))
		}
		from = c
	}
	return strings.Join(parts, " ")
}

func TestFrameVectors(t *testing.T) {
	// The instances that others see are hashes of the login's.
	const login = 0x0123456789abcdef
	phone := ClientID{ID: "alice/phone"}
	own, toClock := Sender(phone, login), MulticastSender(login, ToService, "clock")
	var out strings.Builder
	out.WriteString("# Client frames: as JSON on WebSocket, as bytes on TCP (length, fields, payload; spaces do not count).\n")
	for _, v := range []struct {
		what string
		f    Frame
	}{
		{"log in", Frame{Type: TypeLogin, Client: "alice/phone", Instance: 0x0123456789abcdef, Attempt: 1, Version: 1, Token: "eyJ"}},
		{"log in to a tenant (development mode)", Frame{Type: TypeLogin, Client: "alice", Instance: 1, Attempt: 2, Version: 1, Tenant: "acme"}},
		{"the registration holds", Frame{
			Type: TypeWelcome, Instance: own, Epoch: MakeEpoch(1, 42), Node: "n1", IdleMS: 30000, MaxPayload: 1 << 20, Revision: 5,
			Addrs: []string{"10.0.0.2:7001", "10.0.0.3:7001"},
		}},
		{"the former owner is being fenced", Frame{Type: TypeWaiting, TimeoutMS: 4250}},
		{"send, ack by the owner", Frame{Type: TypeSend, To: "bob", ID: 1, Ack: AckOwner, TimeoutMS: 5000, Payload: []byte("hello")}},
		{"send, no ack, bytes that are no text", Frame{Type: TypeSend, To: "größe", ID: 24, Payload: []byte{0, 0xff}}},
		{"send, empty, largest id", Frame{Type: TypeSend, To: "bob", ID: 1<<64 - 1, Ack: AckClient}},
		{"deliver, to be acknowledged", Frame{
			Type: TypeDeliver, From: phone.ID, Instance: own, ID: 1, Epoch: MakeEpoch(1, 43), Ack: AckClient,
			Payload: []byte("hello"),
		}},
		{"acknowledge it", Frame{Type: TypeAck, Instance: own, ID: 1}},
		{"result: delivered", Frame{Type: TypeResult, ID: 1, Code: Delivered, Node: "n2"}},
		{"result: offline", Frame{Type: TypeResult, ID: 255, Code: Offline}},
		{"result: overloaded, with a text", Frame{Type: TypeResult, ID: 256, Code: Overloaded, Text: "the lane to n2 is full"}},
		{"ping", Frame{Type: TypePing}},
		{"ping of a device that goes to the background", Frame{Type: TypePing, Background: 1}},
		{"pong", Frame{Type: TypePong}},
		{"kicked: replaced", Frame{Type: TypeKick, Code: Replaced}},
		{"kicked: busy, come back later", Frame{Type: TypeKick, Code: Busy, RetryMS: 1500, Addrs: []string{"10.0.0.2:7001"}}},
		{"go away within ten seconds", Frame{Type: TypeGoaway, Code: Draining, TimeoutMS: 10000, Addrs: []string{"10.0.0.3:7001"}}},
		{"bye", Frame{Type: TypeBye}},
		{"log in to two groups", Frame{Type: TypeLogin, Client: "alice", Instance: 1, Attempt: 3, Version: 1, Groups: []string{"lobby", "news/größe"}}},
		{"join a group", Frame{Type: TypeJoin, To: "lobby", ID: 2}},
		{"result: joined", Frame{Type: TypeResult, ID: 2, Code: Joined}},
		{"send to a group", Frame{Type: TypeSend, Kind: ToGroup, To: "lobby", ID: 3, Ack: AckOwner, TimeoutMS: 5000, Payload: []byte("hello")}},
		{"deliver to a member", Frame{
			Type: TypeDeliver, From: phone.ID, Kind: ToGroup, To: "lobby", Instance: MulticastSender(own, ToGroup, "lobby"), ID: 3,
			Epoch: 43, Payload: []byte("hello"),
		}},
		{"result: 9998 members reached", Frame{Type: TypeResult, ID: 3, Code: Delivered, Count: 9998}},
		{"result: 9998 members reached, two did not acknowledge it in time", Frame{Type: TypeResult, ID: 3, Code: Delivered, Count: 9998, Missed: 2, MissedIDs: []string{"bob", "größe/web"}}},
		{"send to all", Frame{Type: TypeSend, Kind: ToAll, ID: 4, Payload: []byte("hello")}},
		{"send to all but oneself", Frame{Type: TypeSend, Kind: ToOthers, ID: 5, Payload: []byte("hello")}},
		{"send to everybody whose id begins with bot-", Frame{Type: TypeSend, Kind: ToPrefix, To: "bot-", ID: 6, Payload: []byte("hello")}},
		{"send to all devices of a user", Frame{Type: TypeSend, Kind: ToUser, To: "alice", ID: 7, Ack: AckClient, Payload: []byte("hello")}},
		{"leave a group", Frame{Type: TypeLeave, To: "lobby", ID: 8}},
		{"be an instance of a service, for 64 requests at a time", Frame{Type: TypeJoin, Kind: ToService, To: "clock", ID: 9, Count: 64}},
		{"request of a service", Frame{Type: TypeSend, Kind: ToService, To: "clock", ID: 10, Ack: AckOwner, TimeoutMS: 5000, Payload: []byte("now?")}},
		{"the request as an instance gets it", Frame{
			Type: TypeDeliver, From: phone.ID, Kind: ToService, To: "clock", Instance: toClock, ID: 10, Epoch: 43, TimeoutMS: 4990,
			Payload: []byte("now?"),
		}},
		{"its answer", Frame{Type: TypeSend, To: phone.ID, ID: 1, Ack: AckOwner, Re: 10, ReInstance: toClock, Payload: []byte("12:00")}},
		{"the answer as the requester gets it", Frame{
			Type: TypeDeliver, From: "clock/1", Instance: 7, ID: 1, Ack: AckOwner, Epoch: MakeEpoch(1, 42), Re: 10,
			ReInstance: toClock, Payload: []byte("12:00"),
		}},
		{"the answer: it failed", Frame{
			Type: TypeDeliver, From: "clock/1", Instance: 7, ID: 1, Epoch: 44, Re: 10, ReInstance: toClock, Fault: 503,
			Payload: []byte("stopped"),
		}},
		{"no instance any more", Frame{Type: TypeLeave, Kind: ToService, To: "clock", ID: 11}},
		{"login only if nobody holds the id", Frame{Type: TypeLogin, Client: "alice", Instance: 0x0123456789abcdef, Attempt: 1, Version: 1, IfFree: 1}},
		{"watch two users and a device", Frame{Type: TypeWatch, ID: 12, IDs: []string{"bob", "größe", "carol/web"}}},
		{"watch friends", Frame{Type: TypeWatch, ID: 13, To: FriendsList}},
		{"watch a group", Frame{Type: TypeWatch, Kind: ToGroup, ID: 16, To: "lobby"}},
		{"the members, and more will follow", Frame{Type: TypeMembers, To: "lobby", Seq: 1, IDs: []string{"alice", "bob"}, Count: 1}},
		{"the last member", Frame{Type: TypeMembers, To: "lobby", IDs: []string{"größe"}}},
		{"one member came, one left", Frame{Type: TypeMembers, To: "lobby", IDs: []string{"carol"}, Left: []string{"bob"}}},
		{"unwatch a group", Frame{Type: TypeUnwatch, Kind: ToGroup, ID: 17, To: "lobby"}},
		{"online", Frame{Type: TypePresence, Client: "bob", Online: 1, Node: "n2", Epoch: 45, Since: 1700000000000}},
		{"offline", Frame{Type: TypePresence, Client: "bob", Epoch: 45}},
		{"a friend is offline", Frame{Type: TypePresence, Client: "dave", To: FriendsList}},
		{"watch one of them no more", Frame{Type: TypeUnwatch, ID: 14, IDs: []string{"bob"}}},
		{"watch nobody any more", Frame{Type: TypeUnwatch, ID: 15}},
		{"the group was closed", Frame{Type: TypeLeave, To: "lobby", Code: GroupClosed}},
		{"log in, and ask for stored messages later", Frame{Type: TypeLogin, Client: "bob/phone", Instance: 0x0123456789abcdef, Attempt: 1, Version: 1, Keep: 1}},
		{"ask for everything behind change 90180", Frame{Type: TypeSync, ID: 1, At: 90180, Limit: 100}},
		{"the same, and start afresh if that position is void", Frame{Type: TypeSync, ID: 1, At: 90180, Keep: 1, First: 1}},
		{"the position is void", Frame{Type: TypeReset}},
		{"the state of a conversation with a user", Frame{Type: TypeHead, To: "alice", Seq: 412, Read: 409, Seen: 411, Count: 3, First: 410}},
		{"the state of a group", Frame{Type: TypeHead, Kind: ToGroup, To: "lobby", Seq: 9130, Read: 9001, Count: 129, First: 9031}},
		{"a stored message", Frame{Type: TypeDeliver, To: "bob", From: "alice/phone", Instance: 5501, ID: 7, Epoch: 43, Seq: 412, At: 90210, Time: 1700000000000, Payload: []byte("hi")}},
		{"from here on live", Frame{Type: TypeResult, ID: 1, Code: OK, At: 90233}},
		{"store a message", Frame{Type: TypeSend, To: "alice", ID: 2, TimeoutMS: 5000, Keep: 1, Payload: []byte("hello")}},
		{"it is stored", Frame{Type: TypeResult, ID: 2, Code: Stored, Seq: 413, At: 90234}},
		{"ask for a page of a conversation", Frame{Type: TypeFetch, Kind: ToGroup, To: "lobby", ID: 3, Before: 9031, Limit: 50}},
		{"a message of the page", Frame{Type: TypeEntry, Kind: ToGroup, To: "lobby", From: "carol", Instance: 77, ID: 4, Re: 3, Seq: 9030, At: 81003, Time: 1700000000000, Payload: []byte("bye")}},
		{"a message whose payload was recalled", Frame{Type: TypeEntry, Kind: ToGroup, To: "lobby", From: "carol", Instance: 77, ID: 3, Re: 3, Code: Gone, Seq: 9029, At: 81002, Time: 1700000000000}},
		{"say how far one has read", Frame{Type: TypeMark, To: "alice", ID: 4, Seq: 412}},
		{"somebody has read", Frame{Type: TypeMark, Client: "alice/phone", To: "alice", Seq: 413, At: 90236}},
		{"recall a message", Frame{Type: TypeRecall, To: "alice", ID: 5, Seq: 413}},
		{"somebody has recalled a message", Frame{Type: TypeRecall, Client: "alice/phone", To: "alice", Seq: 412, At: 90238}},
		{"pass a message on", Frame{Type: TypeSend, To: "dave", ID: 6, Keep: 1, Refs: []Ref{{ToGroup, "lobby", 9130}}, Payload: []byte("see")}},
		{"ask for the messages that message 1 passes on", Frame{Type: TypeFetch, To: "bob", ID: 2, RefsOf: 1}},
		{"with the trace context of the sender", Frame{Type: TypeSend, To: "bob", ID: 8, Trace: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", Payload: []byte("hi")}},
		{"join a group for good", Frame{Type: TypeJoin, To: "lobby", ID: 7, Keep: 1}},
		{"leave it for good", Frame{Type: TypeLeave, To: "lobby", ID: 8, Keep: 1}},
		{"welcome, with a token that lasts an hour", Frame{Type: TypeWelcome, Epoch: 46, Node: "n1", IdleMS: 30000, MaxPayload: 1 << 20, TokenMS: 3600000}},
		{"renew the token", Frame{Type: TypeRenew, ID: 9, Token: "eyJ"}},
		{"it is renewed, with other permissions", Frame{Type: TypeResult, ID: 9, Code: OK, Count: 1, TokenMS: 3600000}},
		{"welcome by a node that knows blocking", Frame{Type: TypeWelcome, Epoch: 47, Node: "n1", IdleMS: 30000, MaxPayload: 1 << 20, Revision: 1}},
		{"block a user", Frame{Type: TypeBlock, To: "mallory", ID: 10}},
		{"ask who is blocked", Frame{Type: TypeBlocked, ID: 11}},
		{"these users are blocked", Frame{Type: TypeBlocked, ID: 11, IDs: []string{"eve", "mallory"}}},
		{"list the conversations", Frame{Type: TypeList, ID: 13, Limit: 1}},
		{"a conversation of the list", Frame{Type: TypeHead, ID: 13, To: "alice", Count: 3, Seq: 412, At: 90210, Read: 409}},
		{"its last message", Frame{Type: TypeEntry, To: "bob", From: "alice/phone", Instance: 5501, ID: 7, Re: 13, Seq: 412, At: 90210, Time: 1700000000000, Payload: []byte("hi")}},
		{"another page follows", Frame{Type: TypeResult, ID: 13, Code: OK, Before: 90210}},
		{"sync, but replay nothing from before the login", Frame{Type: TypeSync, ID: 1, FromNow: 1}},
		{"a replayed message", Frame{Type: TypeDeliver, To: "bob", From: "alice/phone", Instance: 5501, ID: 7, Epoch: 43, Seq: 412, At: 90210, Time: 1700000000000, Replayed: 1, Payload: []byte("hi")}},
		{"unblock a user", Frame{Type: TypeUnblock, To: "mallory", ID: 12}},
		{"rooms: a room has changed", Frame{Type: TypeRoom, Kind: ToGroup, To: "lobby", At: 90250, Data: `{"title":"Lobby"}`, AllHistory: 1}},
		{"rooms: ask for the members", Frame{Type: TypeRoster, Kind: ToGroup, To: "lobby", ID: 19}},
		{"rooms: one of them", Frame{Type: TypeRoster, Kind: ToGroup, To: "lobby", ID: 19, Client: "alice", Read: 9001}},
		{"store a message under a key", Frame{Type: TypeSend, To: "bob", ID: 3, Instance: 901, Keep: 1, Payload: []byte("once")}},
		{"it comes back to its sender", Frame{
			Type: TypeDeliver, To: "bob", From: phone.ID, Instance: Sender(phone, 901), ID: 1, Epoch: MakeEpoch(1, 42), Seq: 414,
			At: 90235, Time: 1700000000000, Payload: []byte("once"),
		}},
		{"sync, and ask for the unread count after each recall", Frame{Type: TypeSync, ID: 1, Keep: 1, First: 1, FromNow: 1, Revision: 3, Recount: 1}},
		{"the unread count after a recall", Frame{Type: TypeHead, To: "alice", Seq: 412, Read: 409, Count: 2, Recount: 1}},
		{"revisions: ask for them", Frame{Type: TypeSync, ID: 1, At: 90180, Revision: 2}},
		{"revisions: edit a message", Frame{Type: TypeEdit, To: "alice", ID: 14, Seq: 413, Payload: []byte("hi")}},
		{"revisions: somebody has reacted", Frame{Type: TypeReact, To: "alice", From: "alice/phone", Seq: 413, At: 90240, Time: 1700000000000, Key: "+1", Count: 1}},
		{"revisions: remove a reaction", Frame{Type: TypeUnreact, To: "alice", ID: 15, Seq: 412, Key: "+1"}},
		{"revisions: ask who has reacted", Frame{Type: TypeReactions, To: "alice", ID: 16, Seq: 413, Key: "+1"}},
		{"revisions: these users have", Frame{Type: TypeReactions, To: "alice", ID: 16, Seq: 413, Key: "+1", IDs: []string{"alice"}}},
		{"revisions: begin a streamed message", Frame{Type: TypeSend, To: "alice", ID: 17, Keep: 1, Open: 1, Payload: []byte("It")}},
		{"revisions: its last piece", Frame{Type: TypeAppend, To: "alice", ID: 18, Seq: 414, Offset: 2, End: 1, Payload: []byte(" is")}},
		{"revisions: a message with some", Frame{Type: TypeEntry, To: "alice", From: "bob", Instance: 77, ID: 2, Re: 3, Seq: 413, At: 90234, Time: 1700000000000, Revised: 90240, Edited: 1700000005000, Reactions: []Reaction{{Key: "+1", Count: 1}}, Payload: []byte("hi")}},
		{"preferences: mute a conversation", Frame{Type: TypePrefer, To: "alice", ID: 19, SetMuted: 1, Muted: 1}},
		{"preferences: all devices get the state", Frame{Type: TypePrefer, To: "alice", At: 90250, Muted: 1, OwnData: "pinned"}},
		{"preferences: ask for the unread total", Frame{Type: TypeUnread, ID: 20}},
		{"schedules: a message that is due later", Frame{
			Type: TypeSend, To: "room-7", ID: 30, Keep: 1, Schedule: "close", Due: 1700000060000, Payload: []byte("hi"),
		}},
		{"schedules: remove it", Frame{Type: TypeSend, To: "room-7", ID: 31, Keep: 1, Unschedule: "close"}},
		{"authors: open an exclusive message", Frame{
			Type: TypeSend, To: "alice", ID: 21, Instance: 901, Keep: 1, Open: 1, Exclusive: 1, Author: 7,
			StoppableBy: "alice",
		}},
		{"authors: it is won", Frame{Type: TypeResult, ID: 21, Code: Stored, Seq: 415, At: 90260, Claim: ClaimWon}},
		{"authors: replace its data", Frame{Type: TypeData, To: "alice", ID: 22, Seq: 415, Author: 7, Payload: []byte("[1]")}},
		{"authors: a successor begins again", Frame{Type: TypeRestart, To: "bob", From: "bob", Seq: 415, At: 90270, Time: 1700000000000}},
		{"authors: a reader stops it", Frame{Type: TypeStop, To: "bob", ID: 5, Seq: 415}},
		{"slots: ask for fenced ones", Frame{Type: TypeLogin, Client: "rooms/9c1e", Instance: 81, Attempt: 1, Version: 1, Slots: 1, Fenced: 1}},
		{"slots: the node has them", Frame{Type: TypeWelcome, Epoch: 43, Node: "n1", IdleMS: 30000, MaxPayload: 1 << 20, Slots: 1, Fenced: 1}},
		{"slots: hold an id", Frame{Type: TypeLogin, Slot: 7, Client: "bob/web", Instance: 72, Attempt: 1, Version: 1, Credit: 64}},
		{"slots: a message", Frame{Type: TypeDeliver, Slot: 7, From: "alice", Instance: 5501, ID: 1, Epoch: 42, Payload: []byte("hello")}},
		{"slots: return credit", Frame{Type: TypeCredit, Slot: 7, Credit: 32}},
		{"slots: end one", Frame{Type: TypeBye, Slot: 7}},
		{"slots: renew the lease", Frame{Type: TypePing, Sent: 120500}},
		{"slots: it is renewed", Frame{Type: TypePong, Sent: 120500, LeaseMS: 3000}},
		{"resume: ask", Frame{Type: TypeResume, Ticket: "q8", Received: 41}},
		{"resume: a gap", Frame{Type: TypeResume, Ticket: "z3", Gap: 1}},
		{"status: cancel a message", Frame{Type: TypeStatus, To: "job-1", ID: 3, Instance: 77, End: 1}},
		{"resume: login", Frame{Type: TypeLogin, Client: "bob", Instance: 7, Attempt: 1, Version: 1, Resume: 1}},
		{"slots: declare a kind", Frame{Type: TypeDeclare, To: "room-*", ID: 1, Limit: 10000, Rebalance: 1}},
		{"slots: open an id of it", Frame{Type: TypeStart, To: "room-7"}},
	} {
		if err := v.f.Validate(true); err != nil {
			if err := v.f.Validate(false); err != nil {
				t.Errorf("%s: %v", v.what, err)
			}
		}
		j, err := AppendFrameJSON(nil, &v.f)
		if err != nil {
			t.Fatal(err)
		}
		b := AppendFrame(nil, &v.f)
		fmt.Fprintf(&out, "\n# %s\njson %s\ntcp  %s\n", v.what, j, grouped(b, LengthBytes, len(b)-len(v.f.Payload)))
		var viaJSON, viaTCP Frame
		if err := errors.Join(UnmarshalFrameJSON(j, &viaJSON), DecodeFrame(b[LengthBytes:], &viaTCP)); err != nil || !reflect.DeepEqual(viaJSON, viaTCP) {
			t.Errorf("%s: %v: %+v, %+v", v.what, err, viaJSON, viaTCP)
		}
	}
	golden(t, "frames.txt", out.String())
}

// TestREADME checks that each example of docs/reference/protocol.md is one of the vectors, and that each frame type
// has one.
func TestREADME(t *testing.T) {
	vectors, err := os.ReadFile(filepath.Join(vectorDir, "frames.txt"))
	if err != nil {
		t.Fatal(err)
	}
	readme, err := os.ReadFile("../../docs/reference/protocol.md")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(readme), "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, "{") && !strings.Contains(string(vectors), "json "+line+"\n") {
			t.Errorf("line %d: no vector says %s", i+1, line)
		}
	}
	for kind := range typeRules {
		if name := Type(kind).name(); name != "" && !strings.Contains(string(readme), `{"type":"`+name+`"`) {
			t.Errorf("no example of %s", name)
		}
	}
}

// Authors of binary clients copy the numbers of types and fields from docs/reference/protocol.md.
func TestProtocolPageHasEveryNumber(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/protocol.md")
	if err != nil {
		t.Fatal(err)
	}
	_, binary, _ := strings.Cut(string(page), "\n## The binary form")
	for kind := range typeRules {
		if name := Type(kind).name(); name != "" && !strings.Contains(binary, fmt.Sprintf(" %d `%s`", kind, name)) {
			t.Errorf("the table of types lacks %d %s", kind, name)
		}
	}
	_, keys, _ := strings.Cut(binary, "\n| value | keys |")
	keys, _, _ = strings.Cut(keys, "\n\n")
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Frame]()) {
		key, _, numbered := strings.Cut(field.Tag.Get("cbor"), ",keyasint")
		if numbered && !strings.Contains(keys, " "+key+" `") {
			t.Errorf("the table of keys lacks %s, which is %s", key, field.Name)
		}
	}
}

func TestForwardVectors(t *testing.T) {
	var out strings.Builder
	out.WriteString("# Between nodes: forwards (header, payload) and statuses, without the lane's framing.\n")
	for _, m := range []Forward{
		{To: "bob", Incarnation: 3, Epoch: MakeEpoch(1, 42), From: "alice", Instance: 0x0123456789abcdef, Counter: 1, Payload: []byte("hello")},
		sampleForward(),
		{To: "after-77", Incarnation: 3, From: "alice", Instance: 1, Counter: 2, After: 77, Payload: []byte("hello")},
	} {
		b := AppendForward(nil, &m)
		fmt.Fprintf(&out, "\n# to %s, incarnation %d, epoch %d, from %s, message %s, ack %s, ref %d, left %d ms, kind %s, tenant %q, payload %q\nforward %s\n",
			m.To, m.Incarnation, m.Epoch, m.From, MessageID{m.Instance, m.Counter}, m.Ack, m.Ref, m.LeftMS, m.Kind, m.Tenant, m.Payload, grouped(b, len(b)-len(m.Payload)))
	}
	for _, s := range []Status{{Ref: 7, Code: Delivered}, {Seq: 300, Ref: 8, Code: NotOwner, Index: 70000}, {Seq: 301, Code: Overloaded}} {
		fmt.Fprintf(&out, "\n# seq %d, ref %d, %s, index %d\nstatus %x\n", s.Seq, s.Ref, s.Code, s.Index, AppendStatus(nil, &s))
	}
	golden(t, "forwards.txt", out.String())
}

// testdata/wire/malformed.txt is a handwritten list of frames. Every reader must refuse or
// accept them as marked.
func TestMalformedVectors(t *testing.T) {
	b, err := os.ReadFile(filepath.Join(vectorDir, "malformed.txt"))
	if err != nil {
		t.Fatal(err)
	}
	seen := 0
	for line := range strings.Lines(string(b)) {
		line, _, _ = strings.Cut(line, "#")
		want, digits, _ := strings.Cut(strings.TrimSpace(line), " ")
		if want == "" {
			continue
		}
		seen++
		body, err := hex.DecodeString(strings.ReplaceAll(digits, " ", ""))
		if err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		var f Frame
		switch err := DecodeFrame(body, &f); {
		case want == "refuse" && !errors.Is(err, ErrMalformed), want == "accept" && err != nil, want != "refuse" && want != "accept":
			t.Errorf("%q: %v", strings.TrimSpace(line), err)
		}
	}
	if seen < 20 {
		t.Errorf("only %d vectors", seen)
	}
}
