package cli

import (
	"go/ast"
	"go/types"
	"path"
	"testing"
)

// foreignMethods are interfaces of methods that other modules define, or whose implementation cannot import them.
var foreignMethods = map[string]bool{
	"program.Program": true, // every start of a node makes this assertion

	"identity.interface{Equal(crypto.PublicKey) bool}": true,
	"durable.interface{Unwrap() []error}":              true, // errors.Join
	"lane.tryStream":                                   true, // quic-go
	"kit.sliceValue":                                   true, // pflag
}

// TestNoMethodIsLookedUp fails for a type assertion to an interface of ours that the compiler checks
// against no implementation. A renamed method would still build, and never be found.
func TestNoMethodIsLookedUp(t *testing.T) {
	interfaces, checked, asserted := map[string]bool{}, map[string]bool{}, map[string]bool{}
	inspectSources(t, sourceFiles(t), []string{"package"}, func(dir string, n, _ ast.Node) {
		pkg := path.Base(dir)
		switch n := n.(type) {
		case *ast.TypeSpec:
			if _, ok := n.Type.(*ast.InterfaceType); ok {
				interfaces[qualified(pkg, n.Name)] = true
			}
		case *ast.ValueSpec:
			if n.Names[0].Name == "_" && n.Type != nil {
				checked[qualified(pkg, n.Type)] = true
			}
		}
		for _, to := range assertedTypes(n) {
			name := qualified(pkg, to)
			if _, literal := to.(*ast.InterfaceType); literal {
				interfaces[name] = true
			}
			asserted[name] = true
		}
	})
	if !asserted["routing.Restricted"] || !interfaces["routing.Restricted"] {
		t.Fatal("a known assertion was not found")
	}
	for name := range asserted {
		if interfaces[name] && !checked[name] && !foreignMethods[name] {
			t.Errorf("%s is looked up at run time: add the method to the interface that the caller has, or declare var _ I = (*T)(nil)", name)
		}
	}
}

// assertedTypes returns the types that a type assertion, a type switch or errors.AsType asks for.
func assertedTypes(n ast.Node) (list []ast.Expr) {
	switch n := n.(type) {
	case *ast.TypeAssertExpr:
		if n.Type != nil {
			list = append(list, n.Type)
		}
	case *ast.TypeSwitchStmt:
		for _, clause := range n.Body.List {
			list = append(list, clause.(*ast.CaseClause).List...)
		}
	case *ast.IndexExpr:
		if types.ExprString(n.X) == "errors.AsType" {
			list = append(list, n.Index)
		}
	}
	return list
}

// qualified names a type with its package, and without type arguments.
func qualified(pkg string, typ ast.Expr) string {
	switch typ := typ.(type) {
	case *ast.IndexExpr:
		return qualified(pkg, typ.X)
	case *ast.SelectorExpr:
		return types.ExprString(typ)
	}
	return pkg + "." + types.ExprString(typ)
}
