package gateway

import (
	"cmp"
	"go/ast"
	"go/parser"
	gotoken "go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// The parts of a session lie in one struct, so the compiler does not keep one from changing another.
func TestOnlyAPartAssignsToItsFields(t *testing.T) {
	outputs := []string{"socket", "slot", "packetConn", "carrier"} // they act as the session's writer
	owners := map[string]string{}
	for _, part := range []any{&loginState{}, &reader{}, &writer{}, &outbox{}, &outcomes{}, &move{}, &replayer{}, &liveness{}} {
		typ := reflect.TypeOf(part).Elem()
		owners[typ.Name()] = typ.Name()
		for field := range typ.Fields() {
			if promoted, ok := reflect.TypeFor[Session]().FieldByName(field.Name); ok && len(promoted.Index) > 1 {
				owners["s."+field.Name] = typ.Name()
			}
		}
	}
	names, _ := filepath.Glob("*.go")
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(gotoken.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok || fn.Recv == nil {
				continue
			}
			receiver := strings.TrimPrefix(types.ExprString(fn.Recv.List[0].Type), "*")
			for _, target := range assignedBy(fn) {
				path := strings.Split(target, ".")
				for i := 1; i < len(path); i++ {
					owner := cmp.Or(owners[path[i-1]], owners[path[i-1]+"."+path[i]])
					if owner != "" && owner != receiver && (owner != "writer" || !slices.Contains(outputs, receiver)) {
						t.Errorf("%s: %s.%s assigns to %s, which belongs to %s", name, receiver, fn.Name, target, owner)
					}
				}
			}
		}
	}
}

func assignedBy(fn *ast.FuncDecl) (targets []string) {
	for node := range ast.Preorder(fn) {
		switch node := node.(type) {
		case *ast.AssignStmt:
			for _, target := range node.Lhs {
				targets = append(targets, types.ExprString(target))
			}
		case *ast.IncDecStmt:
			targets = append(targets, types.ExprString(node.X))
		}
	}
	return targets
}

// A node holds 100,000 idle sessions. With its header, one must fit the allocator's size class of 1,408 bytes.
func TestSizeOfASession(t *testing.T) {
	if size := reflect.TypeFor[Session]().Size(); size > 1400 {
		t.Errorf("a session takes %d bytes", size)
	}
}
