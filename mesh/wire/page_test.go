package wire

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

func protocolPage(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/reference/protocol.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

// jsonTypeOf returns how the row for a field begins in the page's table of JSON types.
func jsonTypeOf(field any) string {
	switch field.(type) {
	case *uint64:
		return "string of decimal digits"
	case *uint32, *Code:
		return "number"
	case *Flag:
		return "boolean"
	case *[]string:
		return "array of strings"
	case *[]uint32:
		return "array of numbers"
	case *[]Ref, *[]Reaction:
		return "array of objects"
	}
	return "string |"
}

func TestProtocolPageHasTheJSONTypeOfEveryField(t *testing.T) {
	page := protocolPage(t)
	for _, f := range jsonFields {
		jsonType := jsonTypeOf(f.field(new(Frame)))
		if !regexp.MustCompile(`\n\| ` + regexp.QuoteMeta(jsonType) + ".*`" + f.name + "`").MatchString(page) {
			t.Errorf("the table of JSON types lacks %s in the row %q", f.name, jsonType)
		}
	}
}

// Authors of clients test their hashes against the page's examples.
func TestProtocolPageHasTheRightHashes(t *testing.T) {
	const login = 81985529216486895
	page, phone := protocolPage(t), ClientID{ID: "alice/phone"}
	for _, want := range []string{
		fmt.Sprintf(`← {"type":"welcome","instance":"%d"`, Sender(phone, login)),
		fmt.Sprintf("`hash(%d, the byte %d, \"clock\")` is %d.", login, ToService, MulticastSender(login, ToService, "clock")),
		fmt.Sprintf("`hash(901, \"\", the byte 255, \"alice/phone\")` is %d.", Sender(phone, 901)),
	} {
		if !strings.Contains(page, want) {
			t.Errorf("the page lacks %s", want)
		}
	}
}

func TestProtocolPageOpensWithValidFrames(t *testing.T) {
	frames := regexp.MustCompile(`(?m)^([→←]) (\{.*)$`).FindAllStringSubmatch(protocolPage(t), -1)
	if len(frames) == 0 {
		t.Fatal("the page has no exchange of frames")
	}
	for _, m := range frames {
		var f Frame
		if err := UnmarshalFrameJSON([]byte(m[2]), &f); err != nil {
			t.Errorf("%s: %v", m[0], err)
		} else if err := f.Validate(m[1] == "→"); err != nil {
			t.Errorf("%s: %v", m[0], err)
		}
	}
}
