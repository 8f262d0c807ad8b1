package node

import (
	"go/ast"
	"go/parser"
	"go/token"
	"reflect"
	"regexp"
	"slices"
	"testing"
)

func TestAliasesDocumentTheirFields(t *testing.T) {
	aliases := map[string]any{
		"Timings": Timings{}, "Discover": Discover{}, "Webhook": Webhook{}, "Limits": Limits{}, "LimitSet": LimitSet{}, "Hooks": Hooks{},
		"PendingMessage": PendingMessage{}, "MQTTDetails": MQTTDetails{}, "PendingJoin": PendingJoin{}, "Spans": Spans{},
	}
	file, err := parser.ParseFile(token.NewFileSet(), "config_types.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	documented := map[string][]string{}
	for _, decl := range file.Decls {
		if d := decl.(*ast.GenDecl); d.Tok == token.TYPE {
			name := d.Specs[0].(*ast.TypeSpec).Name.Name
			for _, line := range regexp.MustCompile(`(?m)^\t([A-Z]\w*) `).FindAllStringSubmatch(d.Doc.Text(), -1) {
				documented[name] = append(documented[name], line[1])
			}
		}
	}
	for name, value := range aliases {
		var fields []string
		for f := range reflect.TypeOf(value).Fields() {
			if f.IsExported() {
				fields = append(fields, f.Name)
			}
		}
		if got, want := slices.Sorted(slices.Values(documented[name])), slices.Sorted(slices.Values(fields)); !slices.Equal(got, want) {
			t.Errorf("the comment of %s lists %v, want %v", name, got, want)
		}
	}
}
