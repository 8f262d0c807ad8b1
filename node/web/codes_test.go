package web

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

var update = flag.Bool("update", false, "write the tables of codes and fields into the JavaScript client and its types")

// TestCodes compares the JavaScript client's table of codes with the one of mesh/wire.
func TestCodes(t *testing.T) {
	js, ts := "const table = [\n", "export type Reason =\n"
	for code := range wire.Code(1000) {
		if name := code.String(); !strings.HasPrefix(name, "code_") {
			js += fmt.Sprintf("  [%d, %q, %q],\n", uint16(code), name, code.Class().String())
			ts += fmt.Sprintf("  | %q\n", name)
		}
	}
	js += "];\n"
	ts += "  | `code_${number}`;\n"
	for file, want := range map[string]string{"sdk/codes.js": js, "imroute.d.ts": ts} {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		head, rest, ok := strings.Cut(string(b), "// codes begin")
		intro, rest, ok2 := strings.Cut(rest, "\n")
		got, tail, ok3 := strings.Cut(rest, "// codes end")
		if !ok || !ok2 || !ok3 {
			t.Fatalf("%s: the marks \"codes begin\" and \"codes end\" are missing", file)
		}
		if got == want {
			continue
		}
		if !*update {
			t.Errorf("%s has another table of codes than mesh/wire/code.go: run `go test ./node/web -run TestCodes -update && make sdk`", file)
			continue
		}
		if err := os.WriteFile(file, []byte(head+"// codes begin"+intro+"\n"+want+"// codes end"+tail), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// TestNames compares other names that the two languages share.
func TestNames(t *testing.T) {
	js, err := files.ReadFile("imroute.js")
	if err != nil {
		t.Fatal(err)
	}
	ts, err := files.ReadFile("imroute.d.ts")
	if err != nil {
		t.Fatal(err)
	}
	for k := wire.Kind(0); k.Known(); k++ {
		if quoted := fmt.Sprintf("%q", k.String()); !strings.Contains(string(js), quoted) || !strings.Contains(string(ts), quoted) {
			t.Errorf("the JavaScript client does not know kind %s", quoted)
		}
	}
	for _, ack := range []wire.AckMode{wire.AckNone, wire.AckOwner, wire.AckClient} {
		if quoted := fmt.Sprintf("%q", ack.String()); !strings.Contains(string(js), quoted) || !strings.Contains(string(ts), quoted) {
			t.Errorf("the JavaScript client does not know ack %s", quoted)
		}
	}
	for name, v := range map[string]int{"MAX_GROUPS": wire.MaxGroups, "LOGIN_GROUPS": wire.MaxLoginGroups, "MAX_REFS": wire.MaxRefs, "PROTOCOL_VERSION": wire.ProtocolVersion} {
		if !strings.Contains(string(js), fmt.Sprintf("const %s = %d;", name, v)) {
			t.Errorf("the JavaScript client's %s is not %d", name, v)
		}
	}
}
