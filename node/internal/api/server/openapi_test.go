package server

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"imroute/node/admin"
	"imroute/node/internal/api"
	"imroute/testdata/kit/wait"
)

const openAPIFile = "../../../admin/openapi.yaml"

var updateOpenAPI = flag.Bool("update-openapi", false, "write openapi.yaml anew from the routes")

var knownHint = regexp.MustCompile(`known are ([^"]*)"`)

// hinted reads the known names from an error about an unknown parameter or field.
func hinted(body string) (names []string) {
	if m := knownHint.FindStringSubmatch(body); m != nil {
		names = strings.Split(m[1], ", ")
	}
	slices.Sort(names)
	return names
}

// TestOpenAPI compares openapi.yaml with the routes' declarations.
func TestOpenAPI(t *testing.T) {
	generated := generate(t)
	if *updateOpenAPI {
		if err := os.WriteFile(openAPIFile, generated, 0o644); err != nil {
			t.Fatal(err)
		}
		t.Skip("openapi.yaml is written; run again without the flag")
	}
	code, served, head := raw(t, start(t, &stub{}, nil), "GET", "/v1/openapi.yaml", "")
	onDisk, err := os.ReadFile(openAPIFile)
	if err != nil || code != 200 || served != string(onDisk) || head.Get("Content-Type") != "application/yaml" {
		t.Fatalf("served: %d %v %v", code, head, err)
	}
	if !bytes.Equal(generated, onDisk) {
		t.Errorf("the routes or their types have changed: go test ./node/internal/api/server -run 'TestOpenAPI$' -update-openapi\n%s",
			cmp.Diff(string(onDisk), string(generated)))
	}
}

// TestRoutesAreDeclaredInFull also finds a route that an earlier one hides.
func TestRoutesAreDeclaredInFull(t *testing.T) {
	s := unopened(t, withoutService(), nil)
	for i := range s.routes {
		rt := &s.routes[i]
		// Go's own endpoints are for people with Go's tools, and the console's files for browsers.
		exempt := strings.HasPrefix(rt.path, "/debug/") || rt.path == "/" || strings.HasPrefix(rt.path, "/console/")
		if !exempt && (rt.id == "" || rt.summary == "") {
			t.Errorf("%s needs an id and a summary", rt.endpoint)
		}
		if found, _, _ := s.find(rt.method, samplePath(rt)); found != rt {
			t.Errorf("no request reaches %s", rt.endpoint)
		}
	}
}

// operation calls one route, and compares the answers with openapi.yaml.
type operation struct {
	*testing.T
	d        *document
	s        *Server
	rt       *route
	spec     map[string]any
	answered map[string]bool // statuses
}

func eachOperation(t *testing.T, s *Server, test func(*operation)) {
	d := parseOpenAPI(t)
	specs := d.operations("paths")
	for i := range s.routes {
		if rt := &s.routes[i]; rt.id != "" {
			t.Run(rt.id, func(t *testing.T) {
				if specs[rt.endpoint] == nil {
					t.Fatal("it is not in openapi.yaml: see TestOpenAPI")
				}
				test(&operation{T: t, d: d, s: s, rt: rt, spec: specs[rt.endpoint], answered: map[string]bool{}})
			})
		}
	}
}

// ask fails the test if the answer is not as described.
func (o *operation) ask(query, body string, header ...string) (int, string) {
	o.Helper()
	code, answer, _ := raw(o, o.s, o.rt.method, samplePath(o.rt)+query, body, header...)
	status := strconv.Itoa(code)
	o.answered[status] = true
	response := o.d.at(object(o.spec["responses"])[status])
	if response == nil {
		o.Errorf("answers %s %s, which is not described", status, answer)
	}
	if content := object(object(response["content"])["application/json"]); content != nil {
		dec := json.NewDecoder(strings.NewReader(answer))
		dec.UseNumber()
		var v any
		if err := dec.Decode(&v); err != nil {
			o.Errorf("%s: %v in %s", status, err, answer)
		} else if err := o.d.validate(content["schema"], v, "answer"); err != nil {
			o.Errorf("%s: %v in %s", status, err, answer)
		}
	}
	return code, answer
}

// refuses wants status 400, and each of words in the answer, which it returns.
func (o *operation) refuses(query, body string, words ...string) string {
	o.Helper()
	code, answer := o.ask(query, body)
	if code != 400 || slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(answer, word) }) {
		o.Errorf("%s %s gives %d %s, want 400 with %q", query, body, code, answer, words)
	}
	return answer
}

// TestHandlersRefuseWhatIsNotDescribed covers the parameters and fields of each route, with their types.
// A handler lists the known ones when it gets an unknown one.
func TestHandlersRefuseWhatIsNotDescribed(t *testing.T) {
	eachOperation(t, start(t, withoutService(), nil), func(o *operation) {
		if !o.rt.open && o.rt.path != "/metrics" {
			o.checkParameters()
		}
		if o.rt.method != "GET" && !o.rt.takesFile {
			o.checkFields()
		}
	})
}

func (o *operation) checkParameters() {
	_, example := sampleRequest(o.rt)
	var names []string
	params, _ := o.spec["parameters"].([]any)
	for _, p := range params {
		p := object(p)
		if p["in"] != "query" {
			continue
		}
		name := p["name"].(string)
		names = append(names, name)
		if p["required"] == true {
			_, query, _ := strings.Cut(o.rt.example, "?")
			others, _ := url.ParseQuery(query)
			others.Del(name)
			o.refuses("?"+others.Encode(), example, name)
		}
		if o.d.at(p["schema"])["type"] != "string" {
			o.refuses("?"+name+"=bad", example, name)
		}
	}
	slices.Sort(names)
	if diff := cmp.Diff(hinted(o.refuses("?surely_unknown=1", example)), names); diff != "" {
		o.Errorf("parameters:\n%s", diff)
	}
}

func (o *operation) checkFields() {
	schema := o.d.at(object(object(object(o.spec["requestBody"])["content"])["application/json"])["schema"])
	var names []string
	for name, p := range object(schema["properties"]) {
		names = append(names, name)
		kind, _ := o.d.at(p)["type"].(string)
		if name == "payload" || kind == "object" || kind == "" {
			continue // it takes an object
		}
		want := map[string]string{"string": "text", "boolean": "true or false", "integer": "a whole number", "array": "a list"}[kind]
		if o.d.at(p)["pattern"] == "^[0-9]+$" { // too large for a JSON number
			want = "a whole number in quotes"
		}
		if o.d.at(p)["format"] == "date-time" {
			want = "a time"
		}
		o.refuses("", `{"`+name+`":{}}`, `field \"`+name, "want "+want)
	}
	slices.Sort(names)
	if diff := cmp.Diff(hinted(o.refuses("", `{"surely_unknown":1}`)), names); diff != "" {
		o.Errorf("fields:\n%s", diff)
	}
	for name := range strings.FieldsSeq(o.rt.required) {
		var fields map[string]any
		if err := json.Unmarshal([]byte(o.rt.example), &fields); err != nil || fields[name] == nil {
			o.Fatalf("the example lacks %s: %v", name, err)
		}
		delete(fields, name)
		less, err := json.Marshal(fields)
		if err != nil {
			o.Fatal(err)
		}
		o.refuses("", string(less), name)
	}
}

// TestExamplesAreAccepted: a real node takes each example, and answers as described. It may lack what the
// example names.
func TestExamplesAreAccepted(t *testing.T) {
	eachOperation(t, start(t, withService(t), nil), func(o *operation) {
		switch o.rt.id {
		case "watchRoutes", "traceClient": // they do not end
			return
		case "restoreBackup", "setCursor": // they need a body, and have no example
			return
		}
		if code, answer := o.ask(sampleRequest(o.rt)); code == 400 || code == 500 || code == 503 && !o.rt.open {
			o.Errorf("%d %s", code, answer)
		}
	})
}

// TestDescribedStatusesOccur also compares the schemas with results in which each field has a value.
func TestDescribedStatusesOccur(t *testing.T) {
	b := filled(&stub{checkKey: func(string) (api.Key, bool) { return api.Key{ID: "none", Scopes: 1 << 30}, true }})
	b.watch = func(_ context.Context, _ admin.WatchQuery, emit func(admin.RouteEvent) error) error {
		return emit(admin.RouteEvent{Event: admin.EventResync})
	}
	eachOperation(t, start(t, b, nil), func(o *operation) {
		if o.rt.id == "exportUser" {
			return // it needs a real node
		}
		query, body := sampleRequest(o.rt)
		b.ready.Ready = true
		if code, answer := o.ask(query, body); code != 200 {
			o.Errorf("the example gives %d %s", code, answer)
		}
		if o.rt.open {
			b.ready.Ready = false
			o.ask(query, body)
		} else {
			o.provokeRefusals()
			o.provokeFailures(b)
		}
		for status := range object(o.spec["responses"]) {
			if !o.answered[status] {
				o.Errorf("%s is described and was never answered", status)
			}
		}
	})
}

// provokeRefusals causes the errors of the server itself.
func (o *operation) provokeRefusals() {
	s := o.s
	query, body := sampleRequest(o.rt)
	o.ask(query, body, "Authorization", "")
	if o.rt.scope == anyScope {
		o.answered["403"] = true // the request of a foreign web page, in development mode
	} else {
		o.ask(query, body, "Authorization", "Bearer "+admin.KeyPrefix+"x")
	}
	o.ask("?surely_unknown=1", body)
	if o.rt.stream == nil {
		// The body is one byte over the limit, so the server reads all of it. Unread bytes could
		// reset the connection before the answer arrives.
		o.ask(query, `{"x":"`+strings.Repeat("x", int(o.rt.bodyLimit(s.cfg.MaxPayload))+1-len(`{"x":""}`))+`"}`)
	}
	wait.Until(o, "earlier calls end", func() bool { return s.calls.Used()+s.watches.Used() == 0 })
	s.calls.TryTake(anOperator, s.cfg.MaxCalls)
	s.watches.TryTake(anOperator, s.cfg.MaxWatches)
	o.ask(query, body)
	s.calls.Give(anOperator, s.cfg.MaxCalls)
	s.watches.Give(anOperator, s.cfg.MaxWatches)
}

// provokeFailures causes the errors of the service that the route declares.
func (o *operation) provokeFailures(b *stub) {
	defer b.fail(nil)
	for _, status := range []admin.Status{
		admin.StatusBadRequest, admin.StatusNotFound, admin.StatusConflict, admin.StatusPositionVoid, admin.StatusTooLarge,
		admin.StatusOverloaded, admin.StatusInternal, admin.StatusUnavailable, admin.StatusTimeout,
	} {
		if slices.Contains(statusesOf(o.rt), status.HTTP()) {
			b.fail(admin.Errorf(status, "for a test"))
			o.ask(sampleRequest(o.rt))
		}
	}
}
