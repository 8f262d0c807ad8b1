package server

import (
	"bytes"
	"cmp"
	"encoding"
	"go/ast"
	"go/parser"
	"go/token"
	"net/http"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

// generator makes schemas of Go types, with their comments as descriptions.
type generator struct {
	schemas  map[string]any
	comments map[string]string // "Type" and "Type.Field"
}

func readComments(t *testing.T) map[string]string {
	out := map[string]string{}
	names, err := filepath.Glob("../../../admin/*.go")
	if err != nil || len(names) == 0 {
		t.Fatal(err)
	}
	names = slices.Concat(webhookSources, names, []string{"operators.go"})
	for _, name := range names {
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		commentsOf(f, out)
	}
	return out
}

func commentsOf(f *ast.File, out map[string]string) {
	ast.Inspect(f, func(n ast.Node) bool {
		d, ok := n.(*ast.GenDecl)
		if !ok {
			return true
		}
		for _, spec := range d.Specs {
			ts, ok := spec.(*ast.TypeSpec)
			if !ok {
				continue
			}
			doc := ts.Doc.Text()
			if doc == "" {
				doc = d.Doc.Text()
			}
			out[ts.Name.Name] = strings.Join(strings.Fields(doc), " ")
			if st, ok := ts.Type.(*ast.StructType); ok {
				for _, f := range st.Fields.List {
					for _, name := range f.Names {
						out[ts.Name.Name+"."+name.Name] = strings.Join(strings.Fields(f.Doc.Text()+" "+f.Comment.Text()), " ")
					}
				}
			}
		}
		return true
	})
}

// absentIfUnset marks a list for which [] means something else than no list. Without it, the Java client of
// OpenAPI Generator sends [] unless the field is set.
const absentIfUnset = "x-nullable"

var textMarshaler = reflect.TypeFor[encoding.TextMarshaler]()

func (g *generator) schema(t reflect.Type, required []string) map[string]any {
	switch {
	case t == reflect.TypeFor[time.Time]():
		return map[string]any{"type": "string", "format": "date-time"}
	case t == reflect.TypeFor[[]byte]():
		return map[string]any{"type": "string", "contentEncoding": "base64"}
	case t == reflect.TypeFor[admin.JSON]():
		// Any value. For a plain {}, the Java client of OpenAPI Generator sends null unless the field is set.
		return map[string]any{"allOf": []any{map[string]any{}}}
	case t.Implements(textMarshaler):
		return map[string]any{"type": "string"}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return g.schema(t.Elem(), required)
	case reflect.String:
		return map[string]any{"type": "string"}
	case reflect.Bool:
		return map[string]any{"type": "boolean"}
	case reflect.Uint8, reflect.Uint16:
		return map[string]any{"type": "integer", "minimum": 0}
	case reflect.Uint32, reflect.Uint64: // without a format, generators for Java and C# take 31 bits
		return map[string]any{"type": "integer", "format": "int64", "minimum": 0}
	case reflect.Int, reflect.Int32:
		return map[string]any{"type": "integer"}
	case reflect.Slice:
		return map[string]any{"type": "array", "items": g.schema(t.Elem(), nil)}
	case reflect.Array:
		return map[string]any{"type": "array", "items": g.schema(t.Elem(), nil), "minItems": t.Len(), "maxItems": t.Len()}
	case reflect.Map:
		return map[string]any{"type": "object", "additionalProperties": g.schema(t.Elem(), nil)}
	case reflect.Struct:
	default:
		panic("no schema for " + t.String())
	}
	if t.Name() == "" {
		return g.object(t, required)
	}
	name := strings.ToUpper(t.Name()[:1]) + t.Name()[1:]
	if g.schemas[name] == nil {
		g.schemas[name] = map[string]any{} // for types that contain themselves
		g.schemas[name] = g.object(t, required)
	}
	return map[string]any{"$ref": "#/components/schemas/" + name}
}

func (g *generator) object(t reflect.Type, required []string) map[string]any {
	props := map[string]any{}
	always := slices.Clone(required)
	var add func(t reflect.Type)
	add = func(t reflect.Type) {
		for f := range t.Fields() {
			f := f
			if f.Anonymous {
				add(f.Type)
				continue
			}
			name, opts, _ := strings.Cut(f.Tag.Get("json"), ",")
			s := g.schema(f.Type, nil)
			if strings.Contains(opts, "string") {
				s = map[string]any{"type": "string", "pattern": "^[0-9]+$"}
			}
			if c := g.comments[t.Name()+"."+f.Name]; c != "" {
				s["description"] = c
			}
			if t == reflect.TypeFor[admin.AppendRequest]() && name == "offset" {
				// Release 0.4.0 required it, so programs with a generated Go client expect no pointer.
				s["x-go-type-skip-optional-pointer"], s["x-omitempty"] = true, false
			}
			if f.Type == reflect.TypeFor[*[]string]() {
				s[absentIfUnset] = true
			}
			props[name] = s
			if f.Type == reflect.TypeFor[wire.Kind]() || f.Type == reflect.TypeFor[admin.Status]() {
				s[needsEnum] = true
			}
			if required == nil && !strings.Contains(opts, "omit") {
				always = append(always, name)
			}
		}
	}
	add(t)
	out := map[string]any{"type": "object", "properties": props, "additionalProperties": false}
	if len(always) > 0 {
		slices.Sort(always)
		out["required"] = always
	}
	if c := g.comments[t.Name()]; c != "" {
		out["description"] = c
	}
	return out
}

var statusWords = map[int]string{
	400: "BadRequest", 401: "Unauthorized", 403: "Forbidden", 404: "NotFound", 409: "Conflict", 410: "Gone", 413: "TooLarge", 429: "Overloaded", 500: "Internal", 503: "Unavailable", 504: "Timeout",
}

func jsonContent(schema any) map[string]any {
	return map[string]any{"application/json": map[string]any{"schema": schema}}
}

// textOrBytes is the schema of a body that is not JSON.
func textOrBytes(contentType string) map[string]any {
	if contentType == octetStream {
		return map[string]any{"type": "string", "format": "binary"}
	}
	return map[string]any{"type": "string"}
}

func scopeOf(rt *route) string {
	switch {
	case rt.open:
		return "none"
	case rt.scope == anyScope:
		return "any"
	case rt.scope == 0:
		return wire.ScopeAdmin.String()
	}
	return rt.scope.String()
}

func statusesOf(rt *route) []int {
	if rt.statuses == nil {
		return serviceStatuses
	}
	return rt.statuses
}

// operation describes a route.
func (g *generator) operation(rt *route) map[string]any {
	op := map[string]any{"operationId": rt.id, "summary": rt.summary, "x-scope": scopeOf(rt)}
	if rt.open {
		op["security"] = []any{}
	}
	if params := parameters(rt); params != nil {
		op["parameters"] = params
	}
	if rt.in != nil {
		_, example := sampleRequest(rt)
		required := append([]string{}, strings.Fields(rt.required)...) // nil would stand for the fields of a result
		op["requestBody"] = map[string]any{"required": example != "", "content": jsonContent(g.schema(rt.in, required))}
	}
	if rt.takesFile {
		op["requestBody"] = map[string]any{"required": true, "content": map[string]any{octetStream: map[string]any{"schema": textOrBytes(octetStream)}}}
	}
	responses := map[string]any{}
	for _, code := range statusesOf(rt) {
		responses[strconv.Itoa(code)] = g.response(rt, code)
	}
	op["responses"] = responses
	return op
}

func parameters(rt *route) (params []any) {
	for _, p := range rt.parts {
		if strings.HasPrefix(p, "{") {
			params = append(params, map[string]any{"name": strings.Trim(p, "{}"), "in": "path", "required": true, "schema": map[string]any{"type": "string"}})
		}
	}
	for i, q := range strings.Fields(rt.query) {
		_, typ, _ := strings.Cut(q, ":")
		p := map[string]any{"name": rt.queryNames[i], "in": "query", "schema": map[string]any{"type": cmp.Or(typ, "string")}}
		if strings.HasPrefix(q, "!") {
			p["required"] = true
		}
		params = append(params, p)
	}
	return params
}

func (g *generator) response(rt *route, code int) map[string]any {
	switch {
	case code == 200 && rt.stream != nil:
		body := map[string]any{"schema": textOrBytes(rt.contentType)}
		if rt.out != nil {
			body["x-itemSchema"] = g.schema(rt.out, nil) // OpenAPI 3.1 has no word for a stream's lines
		}
		return map[string]any{"description": "OK", "content": map[string]any{rt.contentType: body}}
	case code == 200, rt.open:
		return map[string]any{"description": http.StatusText(code), "content": jsonContent(g.schema(rt.out, nil))}
	case code == rt.resultStatus:
		either := []any{g.schema(rt.out, nil), g.schema(reflect.TypeFor[admin.ErrorBody](), nil)}
		return map[string]any{"description": http.StatusText(code), "content": jsonContent(map[string]any{"oneOf": either})}
	}
	return map[string]any{"$ref": "#/components/responses/" + statusWords[code]}
}

// generate writes openapi.yaml.
func generate(t *testing.T) []byte {
	g := &generator{schemas: map[string]any{}, comments: readComments(t)}
	responses := map[string]any{}
	for code, word := range statusWords {
		responses[word] = map[string]any{"description": http.StatusText(code), "content": jsonContent(g.schema(reflect.TypeFor[admin.ErrorBody](), nil))}
	}
	paths := map[string]any{}
	for _, rt := range table() {
		if rt.id == "" {
			continue
		}
		if paths[rt.path] == nil {
			paths[rt.path] = map[string]any{}
		}
		object(paths[rt.path])[strings.ToLower(rt.method)] = g.operation(&rt)
	}
	doc := map[string]any{
		"openapi": "3.1.0",
		"info": map[string]any{
			"title": "imroute", "version": "1",
			"description": "For back ends and operators, on any node's admin port. Back ends show an API key (imctl api key create), whose scopes x-scope names; the operators' token may do everything. In development mode neither is needed. A client asks GET /v1/assign without a token on the WebSocket port too. " +
				"Answers and the bodies of webhooks may gain fields, and a field with x-extensible-enum may gain values.",
		},
		"security": []any{map[string]any{"bearer": []any{}}},
		"paths":    paths,
		"webhooks": g.webhooks(),
		"components": map[string]any{
			"securitySchemes": map[string]any{"bearer": map[string]any{"type": "http", "scheme": "bearer"}},
			"schemas":         g.schemas, "responses": responses,
		},
	}
	d := &document{doc}
	d.openAnswers()
	d.addEnums(t)
	var b bytes.Buffer
	enc := yaml.NewEncoder(&b)
	enc.SetIndent(2)
	if err := enc.Encode(doc); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}
