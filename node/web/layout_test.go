package web

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
)

const layoutHead = `// @ts-check
// The numbers of types and fields in the binary form. TestLayout writes this file from mesh/wire.
`

// TestLayout compares the JavaScript client's tables for the binary form with mesh/wire.
func TestLayout(t *testing.T) {
	tables := map[string][]string{}
	for number := range 256 {
		if f := jsonOf(t, &wire.Frame{Type: wire.Type(number)}); f != nil {
			tables["FRAME_TYPES"] = append(tables["FRAME_TYPES"], fmt.Sprintf("%s: %d", f["type"], number))
		}
	}
	for field := range reflect.TypeFor[wire.Frame]().Fields() {
		tag, _, _ := strings.Cut(field.Tag.Get("cbor"), ",")
		key, err := strconv.Atoi(tag)
		if err != nil || slices.Contains([]string{"Ack", "Kind", "Refs", "Reactions"}, field.Name) { // binary.js has these
			continue
		}
		f := wire.Frame{Type: wire.TypePing}
		table := fill(t, reflect.ValueOf(&f).Elem().FieldByIndex(field.Index))
		for name := range jsonOf(t, &f) {
			if name != "type" && name != "reason" {
				tables[table] = append(tables[table], fmt.Sprintf("%s: %d", name, key))
			}
		}
	}
	want := layoutHead
	for _, name := range []string{"FRAME_TYPES", "TEXT_KEYS", "NUMBER_KEYS", "NUMERAL_KEYS", "FLAG_KEYS"} {
		want += fmt.Sprintf("\n/** @type {Record<string, number>} */\nexport const %s = {\n", name)
		for line := range slices.Chunk(tables[name], 8) {
			want += "  " + strings.Join(line, ", ") + ",\n"
		}
		want += "};\n"
	}
	const file = "sdk/layout.js"
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("%s differs from mesh/wire (%v): run `go test ./node/web -run TestLayout -update && make sdk`", file, err)
	}
}

// fill gives a field of a frame a value, and returns the table that the field belongs in.
func fill(t *testing.T, field reflect.Value) (table string) {
	switch field.Interface().(type) {
	case string:
		field.SetString("x")
		return "TEXT_KEYS"
	case []string:
		field.Set(reflect.ValueOf([]string{"x"}))
		return "TEXT_KEYS"
	case wire.Flag:
		table = "FLAG_KEYS"
	case uint32, wire.Code:
		table = "NUMBER_KEYS"
	case uint64, wire.Epoch:
		table = "NUMERAL_KEYS"
	default:
		t.Fatalf("sdk/binary.js needs a form for fields of the type %s", field.Type())
	}
	field.SetUint(1)
	return table
}

// jsonOf returns the fields of a frame, or nil if its type is unknown.
func jsonOf(t *testing.T, f *wire.Frame) (fields map[string]any) {
	text, err := wire.AppendFrameJSON(nil, f)
	if err != nil {
		return nil
	}
	if err := json.Unmarshal(text, &fields); err != nil {
		t.Fatal(err)
	}
	return fields
}

// TestBinaryModule checks the client's binary form against the frozen frames, and against a played node.
func TestBinaryModule(t *testing.T) { runInNode(t, "testdata/binary_test.mjs") }

// TestPageModule checks how the client leaves with a played page.
func TestPageModule(t *testing.T) { runInNode(t, "testdata/page_test.mjs") }

func runInNode(t *testing.T, file string) {
	t.Helper()
	if _, err := exec.LookPath("node"); err != nil {
		t.Skip("Node.js is not installed")
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "node", "--no-warnings", file)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
