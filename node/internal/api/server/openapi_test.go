package server

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"imroute/node/admin"
	"imroute/node/internal/api"
)

const openAPIFile = "../../../admin/openapi.yaml"

var knownHint = regexp.MustCompile(`known are ([^"]*)"`)

// hinted reads the known names from an error about an unknown parameter or field.
func hinted(body string) (names []string) {
	if m := knownHint.FindStringSubmatch(body); m != nil {
		names = strings.Split(m[1], ", ")
	}
	slices.Sort(names)
	return names
}

// TestOpenAPI compares openapi.yaml with the handlers, in both directions. It compares routes,
// methods, scopes, parameters, fields with their types, answers and statuses.
//
// A handler lists its parameters and fields when it gets an unknown one.
func TestOpenAPI(t *testing.T) {
	b := filled(&fake{})
	b.watch = func(_ context.Context, _ admin.WatchQuery, emit func(admin.RouteEvent) error) error {
		return emit(admin.RouteEvent{Event: admin.EventResync})
	}
	const operator = "Bearer 0123456789abcdef"
	s := start(t, b, func(c *config) {
		c.fake().adminToken = strings.TrimPrefix(operator, "Bearer ")
		c.fake().checkKey = func(string) (api.Key, bool) { return api.Key{ID: "none", Scopes: 1 << 30}, true }
	})
	if *updateOpenAPI {
		if err := os.WriteFile(openAPIFile, generate(t, s), 0o644); err != nil {
			t.Fatal(err)
		}
		t.Skip("openapi.yaml is written; run again without the flag")
	}
	code, served, head := raw(t, s, "GET", "/v1/openapi.yaml", "", "Authorization", operator)
	onDisk, err := os.ReadFile(openAPIFile)
	if err != nil || code != 200 || served != string(onDisk) || head.Get("Content-Type") != "application/yaml" {
		t.Fatalf("served: %d %v %v", code, head, err)
	}
	if again := generate(t, s); !bytes.Equal(again, onDisk) {
		t.Errorf("the types have changed: go test ./node/internal/api/server -run TestOpenAPI -update-openapi\n%s", cmp.Diff(string(onDisk), string(again)))
	}
	var d document
	if err := yaml.Unmarshal(onDisk, &d.root); err != nil {
		t.Fatal(err)
	}
	if d.root["openapi"] != "3.1.0" {
		t.Errorf("openapi: %v", d.root["openapi"])
	}
	described := map[string]bool{}
	for path, item := range d.root["paths"].(map[string]any) {
		for method := range item.(map[string]any) {
			described[strings.ToUpper(method)+" "+path] = true
		}
	}
	for i := range s.routes {
		rt := &s.routes[i]
		if undescribed(rt) {
			continue
		}
		name := rt.method + " " + rt.path
		if !described[name] {
			t.Errorf("%s is not described", name)
			continue
		}
		delete(described, name)
		op := d.root["paths"].(map[string]any)[rt.path].(map[string]any)[strings.ToLower(rt.method)].(map[string]any)
		t.Run(strings.ReplaceAll(name, "/", "_"), func(t *testing.T) { d.checkRoute(t, s, b, rt, op, operator) })
	}
	for name := range described {
		t.Errorf("%s is described and does not exist", name)
	}
}

func (d *document) checkRoute(t *testing.T, s *Server, b *fake, rt *route, op map[string]any, operator string) {
	e := endpoints[rt.method+" "+rt.path]
	path := strings.NewReplacer("{node}", "n1", "{id}", "x", "{client}", "bob", "{group}", "g", "{user}", "bob", "{kind}", "group", "{with}", "g", "{seq}", "1", "{topic}", "a", "{key}", "k").Replace(rt.path)
	if op["x-scope"] != scopeOf(rt) {
		t.Errorf("x-scope is %v, want %s", op["x-scope"], scopeOf(rt))
	}
	ask := func(query, body string) (int, string) {
		if query != "" {
			query = "?" + query
		}
		code, out, _ := raw(t, s, rt.method, path+query, body, "Authorization", operator)
		return code, out
	}
	produced := map[string]bool{}
	check := func(code int, body string) {
		t.Helper()
		key := strconv.Itoa(code)
		produced[key] = true
		resp := d.at(op["responses"].(map[string]any)[key])
		if resp == nil {
			t.Errorf("answers %s %s, which is not described", key, body)
			return
		}
		content, _ := resp["content"].(map[string]any)["application/json"].(map[string]any)
		if content == nil {
			return // not JSON
		}
		dec := json.NewDecoder(strings.NewReader(body))
		dec.UseNumber()
		var v any
		if err := dec.Decode(&v); err != nil {
			t.Errorf("%s: %v in %s", key, err, body)
		} else if err := d.validate(content["schema"], v, "answer"); err != nil {
			t.Errorf("%s: %v in %s", key, err, body)
		}
	}

	// Parameters.
	var wantQuery, wantPath []string
	params, _ := op["parameters"].([]any)
	for _, p := range params {
		p := p.(map[string]any)
		name := p["name"].(string)
		if p["in"] == "path" {
			wantPath = append(wantPath, "{"+name+"}")
			continue
		}
		wantQuery = append(wantQuery, name)
		if p["required"] == true {
			if code, body := ask("", e.example); code != 400 || !strings.Contains(body, name) {
				t.Errorf("without %s: %d %s", name, code, body)
			}
		}
		if typ := d.at(p["schema"])["type"]; typ != "string" {
			if code, body := ask(name+"=bad", e.example); code != 400 || !strings.Contains(body, name) {
				t.Errorf("%s is described as %v, and %s=bad gives %d %s", name, typ, name, code, body)
			}
		}
	}
	slices.Sort(wantQuery)
	var isPath []string
	for _, part := range rt.parts {
		if strings.HasPrefix(part, "{") {
			isPath = append(isPath, part)
		}
	}
	if diff := cmp.Diff(isPath, wantPath); diff != "" {
		t.Errorf("parameters in the path:\n%s", diff)
	}
	if !rt.open && rt.path != "/metrics" {
		code, body := ask("surely_unknown=1", e.example)
		check(code, body)
		if diff := cmp.Diff(hinted(body), wantQuery); code != 400 || diff != "" {
			t.Errorf("parameters: %d %s\n%s", code, body, diff)
		}
	}

	// Fields of the body.
	if rt.method != "GET" && !e.upload {
		code, body := ask("", `{"surely_unknown":1}`)
		check(code, body)
		var props map[string]any
		var required []any
		if rb, ok := op["requestBody"].(map[string]any); ok {
			schema := d.at(rb["content"].(map[string]any)["application/json"].(map[string]any)["schema"])
			props, _ = schema["properties"].(map[string]any)
			required, _ = schema["required"].([]any)
		}
		var names []string
		for name, p := range props {
			names = append(names, name)
			if kind := d.at(p)["type"]; name == "payload" || kind == "object" || kind == nil {
				continue // it takes an object
			}
			words := map[string]string{"string": "text", "boolean": "true or false", "integer": "a whole number", "array": "a list"}
			want := words[d.at(p)["type"].(string)]
			if d.at(p)["pattern"] == "^[0-9]+$" { // too large for a JSON number
				want = "a whole number in quotes"
			}
			if code, body := ask("", `{"`+name+`":{}}`); code != 400 || !strings.Contains(body, `field \"`+name) || !strings.Contains(body, "want "+want) {
				t.Errorf("field %s is described as %v, and an object gives %d %s", name, d.at(p)["type"], code, body)
			}
		}
		slices.Sort(names)
		if diff := cmp.Diff(hinted(body), names); code != 400 || diff != "" {
			t.Errorf("fields: %d %s\n%s", code, body, diff)
		}
		for _, name := range required {
			var m map[string]any
			if err := json.Unmarshal([]byte(e.example), &m); err != nil || m[name.(string)] == nil {
				t.Fatalf("the example lacks %s: %v", name, err)
			}
			delete(m, name.(string))
			less, err := json.Marshal(m)
			if err != nil {
				t.Fatal(err)
			}
			if code, body := ask("", string(less)); code != 400 || !strings.Contains(body, name.(string)) {
				t.Errorf("without %s: %d %s", name, code, body)
			}
		}
	}

	// Answers.
	if e.chat {
		return
	}
	code, body := ask(e.with, e.example)
	if code != 200 {
		t.Errorf("the example gives %d %s", code, body)
	}
	switch rt.path {
	default:
		check(code, body)
	case "/v1/trace":
		check(code, body)
		b.err = &admin.Error{Status: admin.StatusUnavailable}
		check(ask(e.with, ""))
		b.err = nil
	case "/v1/routes/watch":
		produced["200"] = true
		b.watch = func(context.Context, admin.WatchQuery, func(admin.RouteEvent) error) error { return nil }
		check(ask("", ""))
	}
	if rt.path == "/readyz" {
		was := b.ready.Ready
		b.ready.Ready = false
		check(ask("", ""))
		b.ready.Ready = was
	}
	if e.once != 0 {
		was := b.route
		b.route.Found, b.route.Devices = false, nil
		check(ask("", ""))
		b.route = was
	}
	if rt.open {
		d.sameStatuses(t, op, produced)
		return
	}
	code, body, _ = raw(t, s, rt.method, path, "")
	check(code, body)
	if rt.scope != anyScope {
		code, body, _ = raw(t, s, rt.method, path, "", "Authorization", "Bearer "+admin.KeyPrefix+"x")
		check(code, body)
	} else {
		produced["403"] = true // the request of a foreign web page, in development mode
	}
	if rt.stream == nil {
		// The body is one byte over the limit, so the server reads all of it. Unread bytes could
		// reset the connection before the answer arrives.
		check(ask(e.with, `{"x":"`+strings.Repeat("x", int(rt.bodyLimit(s.cfg.MaxPayload))+1-len(`{"x":""}`))+`"}`))
		s.calls.TryTake(anOperator, s.cfg.MaxCalls)
		check(ask(e.with, e.example))
		s.calls.Give(anOperator, s.cfg.MaxCalls)
	} else if rt.path == "/v1/routes/watch" || rt.path == "/v1/trace" {
		s.watches.TryTake(anOperator, s.cfg.MaxWatches)
		check(ask(e.with, ""))
		s.watches.Give(anOperator, s.cfg.MaxWatches)
	}
	if e.statuses == nil {
		for _, status := range []admin.Status{
			admin.StatusBadRequest, admin.StatusUnauthorized, admin.StatusForbidden, admin.StatusNotFound, admin.StatusConflict, admin.StatusTooLarge,
			admin.StatusOverloaded, admin.StatusInternal, admin.StatusUnavailable, admin.StatusTimeout,
		} {
			b.mu.Lock()
			b.err = admin.Errorf(status, "for a test")
			b.mu.Unlock()
			check(ask(e.with, e.example))
		}
		if e.gone {
			b.mu.Lock()
			b.err = admin.Errorf(admin.StatusPositionVoid, "for a test")
			b.mu.Unlock()
			check(ask(e.with, e.example))
		}
		b.mu.Lock()
		b.err = nil
		b.mu.Unlock()
	}
	d.sameStatuses(t, op, produced)
}

func (d *document) sameStatuses(t *testing.T, op map[string]any, produced map[string]bool) {
	for code := range op["responses"].(map[string]any) {
		if !produced[code] {
			t.Errorf("%s is described and was never answered", code)
		}
	}
}
