package server

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"imroute/node/admin"
)

func object(v any) map[string]any {
	m, _ := v.(map[string]any)
	return m
}

func (d *document) schemas() map[string]any { return object(object(d.root["components"])["schemas"]) }

// operations returns those of "paths" or of "webhooks", by method and name.
func (d *document) operations(section string) map[string]map[string]any {
	ops := map[string]map[string]any{}
	for name, item := range object(d.root[section]) {
		for method, op := range object(item) {
			ops[strings.ToUpper(method)+" "+name] = object(op)
		}
	}
	return ops
}

// walk visits v and each object below it. It does not follow references.
func walk(v any, where string, visit func(m map[string]any, where string)) {
	switch v := v.(type) {
	case []any:
		for _, one := range v {
			walk(one, where, visit)
		}
	case map[string]any:
		visit(v, where)
		for key, one := range v {
			walk(one, where+"/"+key, visit)
		}
	}
}

// reachable returns the names of the components that roots refer to, directly or not.
func (d *document) reachable(roots ...any) map[string]bool {
	names, seen := map[string]bool{}, map[string]bool{}
	var follow func(m map[string]any, _ string)
	follow = func(m map[string]any, _ string) {
		if ref, ok := m["$ref"].(string); ok && !seen[ref] {
			seen[ref] = true
			if strings.HasPrefix(ref, "#/components/schemas/") {
				names[path.Base(ref)] = true
			}
			walk(d.at(m), "", follow)
		}
	}
	walk(roots, "", follow)
	return names
}

// readByPrograms returns the names of the schemas that nodes write and other programs read. They are
// in the answers of the API and in the requests of webhooks.
func (d *document) readByPrograms() map[string]bool {
	var roots []any
	for _, op := range d.operations("paths") {
		roots = append(roots, op["responses"])
	}
	for _, op := range d.operations("webhooks") {
		roots = append(roots, op["requestBody"])
	}
	return d.reachable(roots...)
}

// openAnswers lets everything that programs read gain fields. What only nodes read stays closed,
// because they refuse unknown fields.
func (d *document) openAnswers() {
	read := d.readByPrograms()
	read["HookRefusal"] = true // nodes ignore its other fields
	for name := range read {
		walk(d.schemas()[name], "", func(m map[string]any, _ string) {
			if m["additionalProperties"] == false {
				delete(m, "additionalProperties")
			}
		})
	}
}

var (
	operationID = regexp.MustCompile(`^[a-z]+([A-Z][a-z]+)+$`)
	// wordList matches a description that begins like "up, draining or down".
	wordList = regexp.MustCompile(`^((?:[a-z_-]+, )*[a-z_-]+) or ([a-z_-]+)(?:$|[.;])`)
)

// faults lists what would break a generated client, now or with a later release.
func (d *document) faults() (faults []string) {
	fault := func(format string, args ...any) { faults = append(faults, fmt.Sprintf(format, args...)) }
	ops := d.operations("paths")
	maps.Copy(ops, d.operations("webhooks"))
	named := map[string]string{}
	for name, op := range ops {
		id, _ := op["operationId"].(string)
		if !operationID.MatchString(id) {
			fault("%s: the operation id %q is not a verb and a noun in camel case", name, id)
		} else if other, taken := named[id]; taken {
			fault("%s: %s has the operation id %s too", name, other, id)
		}
		named[id] = name
	}
	for name := range d.readByPrograms() {
		walk(d.schemas()[name], name, func(m map[string]any, where string) {
			if m["additionalProperties"] == false {
				fault("%s: programs read it, and it cannot gain fields", where)
			}
			if _, closed := m["enum"].([]any); closed {
				fault("%s: programs read it, and it cannot gain values", where)
			}
		})
	}
	walk(d.schemas(), "", func(m map[string]any, where string) {
		description, _ := m["description"].(string)
		words := wordList.FindStringSubmatch(description)
		values, listed := m[openEnum].([]any)
		if m["$ref"] != nil {
			values, listed = d.at(m)["enum"].([]any)
		}
		switch {
		case m[needsEnum] != nil, words != nil && !listed && m["type"] == "string":
			fault("%s: it has one of a few values, so add it to the table in enums", where)
		case words != nil && listed:
			for _, word := range append(strings.Split(words[1], ", "), words[2]) {
				if !slices.Contains(values, any(word)) {
					fault("%s: its enum lacks %s, which its description names", where, word)
				}
			}
		}
	})
	slices.Sort(faults)
	return faults
}

func parseOpenAPI(t *testing.T) *document {
	t.Helper()
	var d document
	if err := yaml.Unmarshal(admin.OpenAPI, &d.root); err != nil {
		t.Fatal(err)
	}
	return &d
}

// TestGeneratedClientsLast checks that a client that is generated today works with later releases.
// Package node/internal/test/e2e/openapitest uses such clients.
func TestGeneratedClientsLast(t *testing.T) {
	for _, fault := range parseOpenAPI(t).faults() {
		t.Error(fault)
	}
}

func TestGeneratedClientsLastFires(t *testing.T) {
	field := func(d *document, place string) map[string]any { return d.schemasAt(place)[0] }
	for want, spoil := range map[string]func(d *document){
		"is not a verb and a noun": func(d *document) { delete(d.operations("paths")["GET /v1/nodes"], "operationId") },
		"operation id getNode too": func(d *document) { d.operations("webhooks")["POST join"]["operationId"] = "getNode" },
		"Reaction: programs read":  func(d *document) { object(d.schemas()["Reaction"])["additionalProperties"] = false },
		"TraceStep: programs read": func(d *document) { object(d.schemas()["TraceStep"])["additionalProperties"] = false },
		"cannot gain fields":       func(d *document) { field(d, "ErrorBody.error")["additionalProperties"] = false },
		"cannot gain values":       func(d *document) { field(d, "PendingMessage.kind")["$ref"] = "#/components/schemas/RecipientKind" },
		"add it to the table":      func(d *document) { delete(field(d, "Node.role"), openEnum) },
		"its enum lacks voter":     func(d *document) { field(d, "Node.role")[openEnum] = []any{"leader", "non-voter"} },
	} {
		d := parseOpenAPI(t)
		spoil(d)
		if faults := strings.Join(d.faults(), "\n"); !strings.Contains(faults, want) {
			t.Errorf("want a fault with %q, got %q", want, faults)
		}
	}
}
