package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

const released = `package p
import "m/internal/q"
const MaxFeatureLevel = 7
const Offline Code = 3
const Share, Separator = 0.25, '/'
var Version string
type Code int
type ID struct { Name string; hash int }
type wiring struct{ Probe func() }
type Node struct { wiring; inner; Limits q.Limits; Link *q.Link; stop func() }
type inner struct{}
func (*inner) Close() error
func (*Node) Send(to ID, payload []byte) error
func (*Node) Parts() int
func Wire()
type Holder interface { Deliver(ID) }
type Set[K comparable] struct { keys map[K]bool }
func (*Set[K]) Has(K) bool
func Open[T any](name string, more ...T) *Node {}
// next package
package q
type Limits struct { Rate int; Mode Mode }
type Mode int
const Strict Mode = 1
type Link struct { Up bool }
func Helper()
`

var offered = offer{
	packages: map[string][]string{"./p": nil},
	plumbing: map[string][]string{"./p": {"Wire", "wiring", "Node.Parts", "Node.Link"}},
}

type packages map[string]*types.Package

func (p packages) Import(path string) (*types.Package, error) {
	if p[path] == nil {
		return nil, fmt.Errorf("package %s is gone", path)
	}
	return p[path], nil
}

func compile(t *testing.T, source string) *module {
	t.Helper()
	all := packages{}
	p, q, _ := strings.Cut(source, "// next package")
	for _, one := range []struct{ path, source string }{{"m/internal/q", q}, {"m/p", p}} {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, one.path, one.source, 0)
		if err != nil {
			t.Fatal(err)
		}
		config := types.Config{Importer: all, IgnoreFuncBodies: true}
		all[one.path], err = config.Check(one.path, fset, []*ast.File{file}, nil)
		if err != nil {
			t.Fatal(err)
		}
	}
	return &module{path: "m", importer: all}
}

func TestBreaks(t *testing.T) {
	baseline, err := compile(t, released).baseline(offered)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, was, is, want string }{
		{"no change", "", "", ""},
		{"new function", "var Version", "func New()\nvar Version", ""},
		{"new field", "Name string;", "Name, Tenant string;", ""},
		{"unexported field", "stop func()", "done chan int; all []int", ""},
		{"limit rises", "Level = 7", "Level = 8", ""},
		{"unexported type", "type inner struct{}", "type inner struct{ all []int }", ""},
		{"function that is plumbing", "func Wire()", "", ""},
		{"method that is plumbing", "Parts() int", "Parts() string", ""},
		{"embedded type that is plumbing", "Probe func()", "Probe func() int", ""},
		{"type that only plumbing mentions", "Up bool", "", ""},
		{"function of another package", "func Helper()", "", ""},
		{"constant of a mentioned type", "Mode = 1", "Mode = 2", "Strict: value changed"},
		{"limit falls", "Level = 7", "Level = 6", "MaxFeatureLevel: value changed"},
		{"code rises", "Code = 3", "Code = 4", "Offline: value changed"},
		{"name removed", "var Version string", "", "Version: removed"},
		{"signature", "payload []byte", "payload string", "Send: changed"},
		{"generic signature", "Has(K) bool", "Has(K) int", "Has: changed"},
		{"promoted method", "func (*inner) Close() error", "", "Close"},
		{"field renamed", "Name string;", "User string;", "ID.Name: removed"},
		{"not comparable", "hash int", "hash []byte", "ID: old is comparable"},
		{"interface grows", "Deliver(ID)", "Deliver(ID); Fence()", "Holder.Fence: added"},
		{"internal type in a public one", "Rate int", "Rate float64", "Limits.Rate: changed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := compile(t, strings.Replace(released, c.was, c.is, 1))
			got := strings.Join(m.breaks(baseline), "\n")
			if !strings.Contains(got, c.want) || c.want == "" && got != "" {
				t.Errorf("breaks: %q, want %q\n%s", got, c.want, baseline)
			}
		})
	}
	empty := &module{path: "m", importer: packages{}}
	if got := empty.breaks(baseline); len(got) != 2 || !strings.Contains(got[1], "m/p is gone") {
		t.Errorf("without the packages: %q", got)
	}
}

// TestMovedTypes: a type may move behind an alias, and is still compared.
func TestMovedTypes(t *testing.T) {
	baseline, err := compile(t, released).baseline(offered)
	if err != nil {
		t.Fatal(err)
	}
	const (
		id  = "type ID struct { Name string; hash int }\n"
		set = "type Set[K comparable] struct { keys map[K]bool }\nfunc (*Set[K]) Has(K) bool\n"
	)
	moved := strings.NewReplacer(id, "type ID = q.ID\n", set, "type Set[K comparable] = q.Set[K]\n").Replace(released) + id + set
	for _, c := range []struct{ was, is, want string }{
		{"", "", ""},
		{"Name string;", "User string;", "ID.Name: removed"},
		{"hash int", "hash []byte", "ID: old is comparable"},
		{"Has(K) bool", "Has(K) int", "Has: changed"},
		{"Send(to ID", "Send(to *ID", "Send: changed"},
	} {
		got := strings.Join(compile(t, strings.Replace(moved, c.was, c.is, 1)).breaks(baseline), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("with %q: %q, want %q", c.is, got, c.want)
		}
	}
}
