package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
)

// moves has the types that a release defined, and that are now aliases of types with the same names
// in other packages. apidiff takes each of them for another type, although no program can tell.
type moves map[string]*types.Named

func movesOf(old, now *types.Package) moves {
	moved := moves{}
	for _, name := range old.Scope().Names() {
		was, _ := old.Scope().Lookup(name).(*types.TypeName)
		is, _ := now.Scope().Lookup(name).(*types.TypeName)
		if was == nil || is == nil || was.IsAlias() {
			continue
		}
		if to, ok := types.Unalias(is.Type()).(*types.Named); ok && to.Obj().Name() == name && to.Obj().Pkg() != now {
			moved[name] = to.Origin()
		}
	}
	return moved
}

// breaks compares each type of old with what it is in its new package.
func (moved moves) breaks(old *types.Package) (breaks []string) {
	compared := map[*types.Package]bool{}
	for _, to := range moved {
		pkg := to.Obj().Pkg()
		if compared[pkg] {
			continue
		}
		compared[pkg] = true
		for _, b := range incompatible(old, pkg) {
			if of := moved[subject.FindString(b)]; of != nil && of.Obj().Pkg() == pkg {
				breaks = append(breaks, b)
			}
		}
	}
	return breaks
}

// subject matches the first name in a message of apidiff.
var subject = regexp.MustCompile(`\w+`)

// follow returns a package of the release whose moved types are the present ones. It takes their
// declarations out of source.
func (moved moves) follow(config *types.Config, path string, fset *token.FileSet, source *ast.File) (*types.Package, error) {
	pkg := types.NewPackage(path, source.Name.Name)
	for name, to := range moved {
		pkg.Scope().Insert(types.NewTypeName(token.NoPos, pkg, name, to))
	}
	source.Decls = slices.DeleteFunc(source.Decls, func(d ast.Decl) bool { return moved[typeDeclaredBy(d)] != nil })
	return pkg, types.NewChecker(config, fset, pkg, nil).Files([]*ast.File{source})
}

// typeDeclaredBy returns the name of the type that d declares, or of which it is a method.
func typeDeclaredBy(d ast.Decl) string {
	if method, ok := d.(*ast.FuncDecl); ok && method.Recv != nil {
		return subject.FindString(types.ExprString(method.Recv.List[0].Type))
	}
	if decl, ok := d.(*ast.GenDecl); ok && decl.Tok == token.TYPE {
		return decl.Specs[0].(*ast.TypeSpec).Name.Name
	}
	return ""
}
