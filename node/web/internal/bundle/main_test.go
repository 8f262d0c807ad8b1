package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

const root = "../../../../"

func TestBundleIsCurrent(t *testing.T) {
	want, err := bundle(os.DirFS(root + sources))
	if err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(root + result)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Errorf("%s differs from its sources in %s: edit those, and run `make sdk`", result, sources)
	}
}

func modules(a, b string) fstest.MapFS {
	return fstest.MapFS{
		entry:  {Data: []byte("export { a } from \"./a.js\";\n")},
		"a.js": {Data: []byte(a)},
		"b.js": {Data: []byte(b)},
	}
}

const importsB = "import {\n  b,\n} from \"./b.js\";\nexport const a = b;\n"

func TestImportsComeFirst(t *testing.T) {
	got, err := bundle(modules(importsB, "// @ts-check\nexport const b = 1;\n"))
	const want = "// ---- b.js ----\nconst b = 1;\n\n// ---- a.js ----\nconst a = b;\n\n// ---- index.js ----\nexport { a };\n"
	if err != nil || !strings.HasSuffix(got, want) {
		t.Errorf("got %q, %v; want the end %q", got, err, want)
	}
}

func TestRefusesWhatOneScopeCannotHold(t *testing.T) {
	for b, want := range map[string]string{
		"function a() {}\n":                    "both declare a",
		"import { a as c } from \"./a.js\";\n": "nobody may rename",
		"import ws from \"ws\";\n":             "want import",
		"export default 1;\n":                  "want import",
		"import { c } from \"./c.js\";\n":      "c.js",
	} {
		if _, err := bundle(modules(importsB, b)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", b, err, want)
		}
	}
}

func FuzzBundle(f *testing.F) {
	f.Add(importsB, "export const b = 1;\n")
	f.Fuzz(func(t *testing.T, a, b string) {
		if got, err := bundle(modules(a, b)); err == nil && len(otherLink.FindAllString(got, -1)) != 1 {
			t.Errorf("want one export and no import: %q", got)
		}
	})
}
