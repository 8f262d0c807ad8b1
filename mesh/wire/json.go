package wire

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"unicode/utf8"
)

// maxSafeInteger is the largest integer that every JSON reader keeps exactly.
const maxSafeInteger = 1<<53 - 1

// jsonFields lists all fields but type and payload, in the order in which they are written. The
// type of a field decides its form:
//
//	uint64        a decimal string, because JavaScript rounds large numbers
//	Kind, AckMode a name: "group", "owner"
//	Code          a number; the code's name follows as "reason"
//	Flag          true or false
//
// The payload is text in "payload", or base64 in "payload_b64" if the bytes are no text.
var jsonFields = [...]struct {
	name  string
	field func(f *Frame) any
}{
	{"slot", func(f *Frame) any { return &f.Slot }},
	{"to_slots", func(f *Frame) any { return &f.ToSlots }},
	{"client", func(f *Frame) any { return &f.Client }},
	{"kind", func(f *Frame) any { return &f.Kind }},
	{"to", func(f *Frame) any { return &f.To }},
	{"from", func(f *Frame) any { return &f.From }},
	{"id", func(f *Frame) any { return &f.ID }},
	{"instance", func(f *Frame) any { return &f.Instance }},
	{"attempt", func(f *Frame) any { return &f.Attempt }},
	{"ack", func(f *Frame) any { return &f.Ack }},
	{"timeout_ms", func(f *Frame) any { return &f.TimeoutMS }},
	{"code", func(f *Frame) any { return &f.Code }},
	{"epoch", func(f *Frame) any { return (*uint64)(&f.Epoch) }},
	{"node", func(f *Frame) any { return &f.Node }},
	{"token", func(f *Frame) any { return &f.Token }},
	{"idle_ms", func(f *Frame) any { return &f.IdleMS }},
	{"addrs", func(f *Frame) any { return &f.Addrs }},
	{"retry_ms", func(f *Frame) any { return &f.RetryMS }},
	{"text", func(f *Frame) any { return &f.Text }},
	{"max_payload", func(f *Frame) any { return &f.MaxPayload }},
	{"version", func(f *Frame) any { return &f.Version }},
	{"tenant", func(f *Frame) any { return &f.Tenant }},
	{"groups", func(f *Frame) any { return &f.Groups }},
	{"count", func(f *Frame) any { return &f.Count }},
	{"re", func(f *Frame) any { return &f.Re }},
	{"re_instance", func(f *Frame) any { return &f.ReInstance }},
	{"fault", func(f *Frame) any { return &f.Fault }},
	{"ids", func(f *Frame) any { return &f.IDs }},
	{"online", func(f *Frame) any { return &f.Online }},
	{"since", func(f *Frame) any { return &f.Since }},
	{"missed", func(f *Frame) any { return &f.Missed }},
	{"missed_ids", func(f *Frame) any { return &f.MissedIDs }},
	{"clock", func(f *Frame) any { return &f.Clock }},
	{"if_free", func(f *Frame) any { return &f.IfFree }},
	{"keep", func(f *Frame) any { return &f.Keep }},
	{"seq", func(f *Frame) any { return &f.Seq }},
	{"at", func(f *Frame) any { return &f.At }},
	{"time", func(f *Frame) any { return &f.Time }},
	{"refs", func(f *Frame) any { return &f.Refs }},
	{"refs_of", func(f *Frame) any { return &f.RefsOf }},
	{"before", func(f *Frame) any { return &f.Before }},
	{"after", func(f *Frame) any { return &f.After }},
	{"limit", func(f *Frame) any { return &f.Limit }},
	{"read", func(f *Frame) any { return &f.Read }},
	{"seen", func(f *Frame) any { return &f.Seen }},
	{"first", func(f *Frame) any { return &f.First }},
	{"traceparent", func(f *Frame) any { return &f.Trace }},
	{"left", func(f *Frame) any { return &f.Left }},
	{"token_ms", func(f *Frame) any { return &f.TokenMS }},
	{"addr", func(f *Frame) any { return &f.Addr }},
	{"revision", func(f *Frame) any { return &f.Revision }},
	{"replayed", func(f *Frame) any { return &f.Replayed }},
	{"from_now", func(f *Frame) any { return &f.FromNow }},
	{"request", func(f *Frame) any { return &f.Request }},
	{"once", func(f *Frame) any { return &f.Once }},
	{"recount", func(f *Frame) any { return &f.Recount }},
	{"background", func(f *Frame) any { return &f.Background }},
	{"foreground", func(f *Frame) any { return &f.Foreground }},
	{"handover", func(f *Frame) any { return &f.Handover }},
	{"description", func(f *Frame) any { return &f.Description }},
	{"wait_ms", func(f *Frame) any { return &f.WaitMS }},
	{"progress", func(f *Frame) any { return &f.Progress }},
	{"revised", func(f *Frame) any { return &f.Revised }},
	{"edited", func(f *Frame) any { return &f.Edited }},
	{"key", func(f *Frame) any { return &f.Key }},
	{"offset", func(f *Frame) any { return &f.Offset }},
	{"open", func(f *Frame) any { return &f.Open }},
	{"end", func(f *Frame) any { return &f.End }},
	{"incomplete", func(f *Frame) any { return &f.Incomplete }},
	{"reactions", func(f *Frame) any { return &f.Reactions }},
	{"data", func(f *Frame) any { return &f.Data }},
	{"order", func(f *Frame) any { return &f.Order }},
	{"if_version", func(f *Frame) any { return &f.IfVersion }},
	{"all_history", func(f *Frame) any { return &f.AllHistory }},
	{"room_at", func(f *Frame) any { return &f.RoomAt }},
	{"muted", func(f *Frame) any { return &f.Muted }},
	{"own_data", func(f *Frame) any { return &f.OwnData }},
	{"own_at", func(f *Frame) any { return &f.OwnAt }},
	{"set_muted", func(f *Frame) any { return &f.SetMuted }},
	{"set_own_data", func(f *Frame) any { return &f.SetOwnData }},
	{"last_seen", func(f *Frame) any { return &f.LastSeen }},
	{"imported", func(f *Frame) any { return &f.Imported }},
	{"exclusive", func(f *Frame) any { return &f.Exclusive }},
	{"stopped", func(f *Frame) any { return &f.Stopped }},
	{"author", func(f *Frame) any { return &f.Author }},
	{"stoppable_by", func(f *Frame) any { return &f.StoppableBy }},
	{"claim", func(f *Frame) any { return &f.Claim }},
	{"slots", func(f *Frame) any { return &f.Slots }},
	{"fenced", func(f *Frame) any { return &f.Fenced }},
	{"sent", func(f *Frame) any { return &f.Sent }},
	{"lease_ms", func(f *Frame) any { return &f.LeaseMS }},
	{"credit", func(f *Frame) any { return &f.Credit }},
	{"rebalance", func(f *Frame) any { return &f.Rebalance }},
	{"bundles", func(f *Frame) any { return &f.Bundles }},
	{"age_ms", func(f *Frame) any { return &f.AgeMS }},
	{"full", func(f *Frame) any { return &f.Full }},
	{"hides_sender", func(f *Frame) any { return &f.HidesSender }},
	{"public", func(f *Frame) any { return &f.Public }},
	{"resume", func(f *Frame) any { return &f.Resume }},
	{"ticket", func(f *Frame) any { return &f.Ticket }},
	{"received", func(f *Frame) any { return &f.Received }},
	{"receipts", func(f *Frame) any { return &f.Receipts }},
	{"gap", func(f *Frame) any { return &f.Gap }},
	{"digest", func(f *Frame) any { return &f.Digest }},
	{"former_key", func(f *Frame) any { return &f.FormerKey }},
	{"schedule", func(f *Frame) any { return &f.Schedule }},
	{"due", func(f *Frame) any { return &f.Due }},
	{"unschedule", func(f *Frame) any { return &f.Unschedule }},
}

// ignoresInJSON reports whether frames of this type accept any value under a name. Programs may have fields of
// their own with these names.
func (t Type) ignoresInJSON(name string) bool {
	switch name {
	case "resume", "receipts", "bundles", "age_ms", "full", "public":
		return true
	case "ticket", "received", "gap":
		return t != TypeResume
	}
	return false
}

// AppendFrameJSON appends the WebSocket form of f. Fields that are zero are left out, except online
// in a presence frame. It fails for an unknown type, kind or ack mode.
func AppendFrameJSON(dst []byte, f *Frame) ([]byte, error) {
	if f.Type.name() == "" || f.Ack > AckClient || !f.Kind.Known() {
		return dst, fmt.Errorf("no name in JSON for %s, %s or %s", f.Type, f.Ack, f.Kind)
	}
	b := append(append(append(dst, `{"type":"`...), f.Type.name()...), '"')
	key := func(name string) { b = append(append(append(b, `,"`...), name...), `":`...) }
	for i := range jsonFields {
		name := jsonFields[i].name
		switch v := jsonFields[i].field(f).(type) {
		case *string:
			if *v != "" {
				key(name)
				b = appendText(b, *v)
			}
		case *uint64:
			if *v != 0 {
				key(name)
				b = append(strconv.AppendUint(append(b, '"'), *v, 10), '"')
			}
		case *uint32:
			if *v != 0 {
				key(name)
				b = strconv.AppendUint(b, uint64(*v), 10)
			}
		case *[]string:
			for i, s := range *v {
				if i == 0 {
					key(name)
				}
				b = appendText(append(b, "[,"[min(i, 1)]), s)
			}
			if len(*v) > 0 {
				b = append(b, ']')
			}
		case *[]uint32:
			if len(*v) > 0 {
				key(name)
				list, _ := json.Marshal(*v) // numbers cannot fail
				b = append(b, list...)
			}
		case *[]Ref:
			if len(*v) > 0 {
				key(name)
				refs, err := json.Marshal(*v)
				if err != nil {
					return dst, err
				}
				b = append(b, refs...)
			}
		case *[]Reaction:
			if len(*v) > 0 {
				key(name)
				list, _ := json.Marshal(*v) // every field has a form in JSON
				b = append(b, list...)
			}
		case *Kind:
			if *v != ToClient {
				key(name)
				b = appendText(b, v.String())
			}
		case *AckMode:
			if *v != AckNone {
				key(name)
				b = appendText(b, v.String())
			}
		case *Code:
			if *v != None {
				key(name)
				b = strconv.AppendUint(b, uint64(*v), 10)
				key("reason")
				b = appendText(b, v.String())
			}
		case *Flag:
			if *v != 0 || f.Type == TypePresence && name == "online" {
				key(name)
				b = strconv.AppendBool(b, *v != 0)
			}
		}
	}
	switch {
	case len(f.Payload) == 0:
	case utf8.Valid(f.Payload) && escapes(f.Payload) <= len(f.Payload): // otherwise base64 is shorter
		key("payload")
		b = appendText(b, f.Payload)
	default:
		key("payload_b64")
		b = append(base64.StdEncoding.AppendEncode(append(b, '"'), f.Payload), '"')
	}
	return append(b, '}'), nil
}

// escapeCost is the number of bytes that JSON adds for a byte of a string.
var escapeCost = func() (cost [256]uint8) {
	for c := range 0x20 {
		cost[c] = 5
	}
	cost['"'], cost['\\'], cost['\n'], cost['\t'], cost['\r'] = 1, 1, 1, 1, 1
	return cost
}()

func escapes(text []byte) (n int) {
	for _, c := range text {
		n += int(escapeCost[c])
	}
	return n
}

// appendText quotes s and replaces what is not valid UTF-8.
func appendText[T string | []byte](dst []byte, s T) []byte {
	dst, _ = jsontext.AppendQuote(dst, s)
	return dst
}

// UnmarshalFrameJSON reads the WebSocket form into f, which shares no memory with b. Names must
// match exactly. Unknown fields are ignored, and null means an absent field. 64-bit numbers except
// instance may be plain integers up to 2^53-1. A payload that is no string stands for its own JSON
// text. An error names the field, wraps ErrMalformed and leaves f zero.
func UnmarshalFrameJSON(b []byte, f *Frame) error {
	*f = Frame{}
	if err := unmarshalFrameJSON(b, f); err != nil {
		*f = Frame{}
		return fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return nil
}

func unmarshalFrameJSON(b []byte, f *Frame) error {
	if !utf8.Valid(b) {
		return errors.New("not valid UTF-8")
	}
	var m map[string]json.RawMessage
	// Only the fields that are read must be text: a program's own may have half of a surrogate pair.
	err := jsonv2.Unmarshal(b, &m, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return fmt.Errorf("not a JSON object: %w", syntax.Err)
	} else if err != nil {
		return errors.New("not a JSON object")
	}
	maps.DeleteFunc(m, func(_ string, raw json.RawMessage) bool { return string(raw) == "null" })
	var name string
	if err := readJSON(m["type"], &name); err != nil || name == "" {
		return errors.New("type: missing: want the name of a frame type, for example \"send\"")
	}
	for t := range typeRules {
		if Type(t).name() == name {
			f.Type = Type(t)
		}
	}
	if f.Type == 0 {
		return fmt.Errorf("type: %.40q is not a frame type", name)
	}
	for i := range jsonFields {
		name := jsonFields[i].name
		raw := m[name]
		if raw == nil {
			continue
		}
		// A program that rounds numbers turns many random instances into the same one.
		if name == "instance" && raw[0] >= '0' && raw[0] <= '9' {
			return errors.New("instance: 64-bit numbers are decimal strings, as in \"8231907741\": this one is a plain number")
		}
		if err := readJSON(raw, jsonFields[i].field(f)); err != nil && !f.Type.ignoresInJSON(name) {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	f.Payload, err = readPayloadJSON(m["payload"], m["payload_b64"])
	return err
}

// readPayloadJSON returns nil for an empty payload. Both values are valid JSON or nil.
func readPayloadJSON(text, encoded json.RawMessage) (payload []byte, err error) {
	switch {
	case text != nil && encoded != nil:
		return nil, errors.New("payload: give either payload or payload_b64")
	case text != nil && text[0] != '"':
		return text, nil
	case text != nil:
		if payload, err = jsontext.AppendUnquote(nil, text); err != nil {
			return nil, fmt.Errorf("payload: %w", errHalfPair)
		}
	case encoded != nil:
		var b64 string
		if err := readJSON(encoded, &b64); err != nil {
			return nil, fmt.Errorf("payload_b64: %w", err)
		}
		if payload, err = base64.StdEncoding.DecodeString(b64); err != nil {
			return nil, errors.New("payload_b64: not standard base64 with padding")
		}
	}
	if len(payload) == 0 {
		return nil, nil
	}
	return payload, nil
}

var errHalfPair = errors.New("half of a surrogate pair is no text")

// readBundleJSON refuses only a value that is too long. Anything else but slot numbers may be a program's own field.
func readBundleJSON(raw json.RawMessage, slots *[]uint32) error {
	if len(raw) > maxBundleText {
		return errBundle
	}
	var list []uint32
	numbers := json.Unmarshal(raw, &list) == nil
	if numbers && len(list) > MaxBundle {
		return errBundle
	}
	if numbers && validBundle(list) {
		*slots = list
	}
	return nil
}

// readJSON reads a value into a field. The field's type decides the form: see jsonFields.
func readJSON(raw json.RawMessage, field any) (err error) {
	if raw == nil {
		return nil
	}
	switch field.(type) {
	case *string, *[]string, *[]Ref, *[]Reaction: // encoding/json would put U+FFFD in its place
		if bytes.Contains(raw, []byte(`\u`)) && !jsontext.Value(raw).IsValid(jsontext.AllowDuplicateNames(true)) {
			return errHalfPair
		}
	}
	switch v := field.(type) {
	case *string:
		if json.Unmarshal(raw, v) != nil {
			return errors.New("want a string")
		}
	case *[]string:
		if json.Unmarshal(raw, v) != nil {
			return errors.New("want an array of strings")
		}
	case *[]uint32:
		return readBundleJSON(raw, v)
	case *[]Ref:
		if json.Unmarshal(raw, v) != nil {
			return errors.New(`want an array of stored messages, as in [{"kind":"group","to":"lobby","seq":"7"}]`)
		}
	case *[]Reaction:
		if json.Unmarshal(raw, v) != nil {
			return errors.New(`want an array of reactions, as in [{"key":"+1","count":2,"own":true}]`)
		}
	case *uint32:
		n, err := strconv.ParseUint(string(raw), 10, 32)
		if err != nil {
			return errors.New("want a whole number from 0 to 4294967295")
		}
		*v = uint32(n)
	case *uint64:
		digits := strings.Trim(string(raw), `"`)
		n, err := strconv.ParseUint(digits, 10, 64)
		if err != nil {
			return errors.New("want a decimal number of at most 64 bits in a string")
		}
		if len(digits) == len(raw) && n > maxSafeInteger {
			return errors.New("numbers above 9007199254740991 must be strings")
		}
		*v = n
	case *Code:
		n, err := strconv.ParseUint(string(raw), 10, 16)
		if err != nil {
			return errors.New("want a number up to 65535")
		}
		*v = Code(n)
	case *Flag:
		if s := string(raw); s == "true" {
			*v = 1
		} else if s != "false" {
			return errors.New("want true or false")
		}
	case *Kind:
		*v, err = ParseKind(strings.Trim(string(raw), `"`))
	case *AckMode:
		*v, err = ParseAckMode(strings.Trim(string(raw), `"`))
	}
	return err
}
