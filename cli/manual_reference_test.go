package cli

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"imroute/mesh/wire"
)

var updateManual = flag.Bool("update-manual", false, "write the generated pages of docs anew")

// generatedMark ends the hand-written part of a reference page.
const generatedMark = "<!-- `make docs` generates the rest of this page. -->\n"

func TestManualReferenceOfCodes(t *testing.T) {
	const path = "../docs/reference/codes.md"
	have := readText(t, path)
	head, _, found := strings.Cut(have, generatedMark)
	if !found {
		t.Fatalf("%s lacks the line %q", path, generatedMark)
	}
	want := head + generatedMark + codeTables(t)
	if *updateManual {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if diff := cmp.Diff(have, want); diff != "" {
		t.Errorf("%s is stale: run make docs\n%s", path, diff)
	}
}

func readText(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(b), "\r\n", "\n")
}

var cellEscaper = strings.NewReplacer("|", `\|`, "\n", " ", "<", "&lt;", "*", `\*`)

// codeTables takes the meaning of each code from its comment.
func codeTables(t *testing.T) string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "../mesh/wire/code.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	var page strings.Builder
	for _, decl := range file.Decls {
		block, ok := decl.(*ast.GenDecl)
		if !ok || block.Tok != token.CONST || fmt.Sprint(block.Specs[0].(*ast.ValueSpec).Type) != "Code" {
			continue
		}
		fmt.Fprintf(&page, "\n## %s\n", strings.TrimSuffix(block.Doc.Text(), ".\n"))
		page.WriteString("\n| code | name | class | meaning |\n| --- | --- | --- | --- |\n")
		for _, spec := range block.Specs {
			constant := spec.(*ast.ValueSpec)
			number := constant.Values[0].(*ast.BasicLit).Value
			n, err := strconv.Atoi(number)
			if err != nil {
				t.Fatal(err)
			}
			code := wire.Code(n)
			meaning := strings.TrimSpace(constant.Doc.Text() + constant.Comment.Text())
			if meaning == "" {
				t.Errorf("code %s has no comment that says what it means", code)
			}
			fmt.Fprintf(&page, "| %s | `%s` | %s | %s |\n", number, code, code.Class(), cellEscaper.Replace(meaning))
		}
	}
	return page.String()
}
