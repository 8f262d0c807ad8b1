package cli

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// sourceFiles returns the product's Go files by their paths from the root, without tests.
func sourceFiles(t *testing.T) map[string]string {
	t.Helper()
	files := map[string]string{}
	root := os.DirFS("..")
	visit := func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.Name() == "testdata" || name == "node/internal/test" || d.Name() == "clitest" || d.Name() == "node_modules" {
			return fs.SkipDir
		}
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return nil
		}
		b, err := fs.ReadFile(root, name)
		files[name] = string(b)
		return err
	}
	for _, dir := range []string{"cli", "mesh", "node", "raftfsm"} {
		if err := fs.WalkDir(root, dir, visit); err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// inspectSources calls visit for each node of the files that contain one of the texts.
func inspectSources(t *testing.T, files map[string]string, texts []string, visit func(pkg string, n, parent ast.Node)) {
	t.Helper()
	for name, source := range files {
		wanted := false
		for _, text := range texts {
			wanted = wanted || strings.Contains(source, text)
		}
		if !wanted {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
			if len(stack) > 0 {
				visit(path.Dir(name), n, stack[len(stack)-1])
			}
			return true
		})
	}
}

// stringLiteral returns the value of a string literal, or "".
func stringLiteral(e ast.Expr) string {
	lit, _ := e.(*ast.BasicLit)
	if lit == nil {
		return ""
	}
	text, _ := strconv.Unquote(lit.Value) // "" for a number
	return text
}

// fieldFacts lists the names that fields have in JSON, YAML and CBOR: in the output of imctl, in
// webhooks, in files and in frames. Some JSON is written from maps and tables instead of structs.
func fieldFacts(t *testing.T, files map[string]string) (facts []string) {
	texts := []string{`json:"`, `yaml:"`, `cbor:"`, "map[string]any{", "func(f *Frame) any"}
	inspectSources(t, files, texts, func(pkg string, n, parent ast.Node) {
		switch n := n.(type) {
		case *ast.StructType:
			if spec, ok := parent.(*ast.TypeSpec); ok {
				pkg += " " + spec.Name.Name
			}
			for _, field := range n.Fields.List {
				facts = append(facts, tagFacts(pkg, field)...)
			}
		case *ast.CompositeLit:
			for _, name := range jsonNames(n) {
				facts = append(facts, pkg+" json "+name)
			}
		}
	})
	return facts
}

func tagFacts(owner string, field *ast.Field) (facts []string) {
	tag := reflect.StructTag(stringLiteral(field.Tag))
	for _, format := range []string{"json", "yaml", "cbor"} {
		name, _, _ := strings.Cut(tag.Get(format), ",")
		if name == "" || name == "-" {
			continue
		}
		if format == "cbor" && len(field.Names) > 0 {
			name += " " + field.Names[0].Name // the key is a number, and two fields could swap theirs
		}
		facts = append(facts, owner+" "+format+" "+name)
	}
	return facts
}

// jsonNames returns the keys of a map[string]any, or the name in a row of the table in mesh/wire:
// {"to", func(f *Frame) any {…}}.
func jsonNames(lit *ast.CompositeLit) (names []string) {
	if len(lit.Elts) == 2 {
		if get, ok := lit.Elts[1].(*ast.FuncLit); ok && types.ExprString(get.Type) == "func(f *Frame) any" {
			return []string{stringLiteral(lit.Elts[0])}
		}
	}
	if lit.Type == nil || types.ExprString(lit.Type) != "map[string]any" {
		return nil
	}
	for _, e := range lit.Elts {
		if name := stringLiteral(e.(*ast.KeyValueExpr).Key); name != "" {
			names = append(names, name)
		}
	}
	return names
}

var metricKind = regexp.MustCompile(`gauge|counter|histogram`)

// metricFacts lists the metrics with their kinds and labels. It reads the source, because a node
// shows a metric with labels only once it has a value.
func metricFacts(t *testing.T, files map[string]string) (facts []string) {
	inspectSources(t, files, []string{`"imroute_`}, func(_ string, n, _ ast.Node) {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			return
		}
		callee := strings.ToLower(types.ExprString(call.Fun))
		kind := metricKind.FindString(callee)
		for i, arg := range call.Args {
			name := stringLiteral(arg)
			if kind == "" || !strings.HasPrefix(name, "imroute_") {
				continue
			}
			facts = append(facts, name+" "+kind)
			if strings.HasSuffix(callee, "by") { // the help text stands between name and label
				facts = append(facts, name+" label "+stringLiteral(call.Args[i+2]))
			}
		}
	})
	return facts
}

// openAPI returns the description of the admin API. TestOpenAPI holds it to the handlers.
func openAPI(t *testing.T) string {
	t.Helper()
	b, err := os.ReadFile("../node/admin/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

type apiSchema struct {
	Ref        string `yaml:"$ref"`
	Type       any
	Enum       []string
	Items      *apiSchema
	OneOf      []apiSchema `yaml:"oneOf"`
	Properties map[string]apiSchema
}

// kinds returns the types that a value can have.
func (s *apiSchema) kinds() (kinds []string) {
	for _, one := range s.OneOf {
		kinds = append(kinds, one.kinds()...)
	}
	if s.Items != nil {
		for _, kind := range s.Items.kinds() {
			kinds = append(kinds, "[]"+kind)
		}
	}
	if len(kinds) > 0 {
		return kinds
	}
	if s.Ref != "" {
		return []string{path.Base(s.Ref)}
	}
	name, _ := s.Type.(string)
	return []string{cmp.Or(name, "any")}
}

type apiBody struct {
	Content map[string]struct{ Schema apiSchema }
}

func (b apiBody) facts(prefix string) (facts []string) {
	for media, content := range b.Content {
		for _, kind := range content.Schema.kinds() {
			facts = append(facts, prefix+" "+media+" "+kind)
		}
	}
	return facts
}

// routeFacts lists the routes with their parameters and bodies, and the fields of those bodies.
func routeFacts(t *testing.T, document string) (facts []string) {
	t.Helper()
	var api struct {
		Components struct{ Schemas map[string]apiSchema }
		Paths      map[string]map[string]struct {
			ID          string `yaml:"operationId"`
			Parameters  []struct{ In, Name string }
			RequestBody apiBody `yaml:"requestBody"`
			Responses   map[string]apiBody
		}
	}
	if err := yaml.Unmarshal([]byte(document), &api); err != nil {
		t.Fatal(err)
	}
	for name, schema := range api.Components.Schemas {
		for _, value := range schema.Enum {
			facts = append(facts, name+" value "+value)
		}
		for field, property := range schema.Properties {
			for _, kind := range property.kinds() {
				// A field that refers to an enum is still a string.
				if element := strings.TrimLeft(kind, "[]"); api.Components.Schemas[element].Enum != nil {
					kind = strings.TrimSuffix(kind, element) + "string"
				}
				facts = append(facts, name+"."+field+" "+kind)
			}
		}
	}
	for pattern, methods := range api.Paths {
		for method, op := range methods {
			route := strings.ToUpper(method) + " " + pattern
			facts = append(facts, route, route+" id "+op.ID)
			for _, p := range op.Parameters {
				if p.In != "path" {
					facts = append(facts, route+" "+p.In+" "+p.Name)
				}
			}
			facts = append(facts, op.RequestBody.facts(route+" takes")...)
			for status, body := range op.Responses {
				facts = append(facts, body.facts(route+" returns "+status)...)
			}
		}
	}
	return facts
}
