package main

import (
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/txtar"
)

const preface = `The Go names that the last release offered to users, as declarations without bodies.
"make baselines" writes this file at a release. Additions need no change here.

`

// baseline returns an archive with one file of declarations for each package. Beside the offered
// names it has the module's types that those mention, with their constants.
func (m *module) baseline(offered offer) ([]byte, error) {
	all := &stubs{module: m, plumbing: offered.plumbing, of: map[string]*stub{}}
	for path, names := range offered.packages {
		pkg, err := m.Import(path)
		if err != nil {
			return nil, err
		}
		if names == nil {
			names = slices.DeleteFunc(pkg.Scope().Names(), func(name string) bool {
				return !token.IsExported(name) || all.omits(pkg, name)
			})
		}
		for _, name := range names {
			obj := pkg.Scope().Lookup(name)
			if obj == nil {
				return nil, fmt.Errorf("%s has no %s", path, name)
			}
			all.add(obj)
		}
	}
	archive := &txtar.Archive{Comment: []byte(preface)}
	for _, path := range slices.Sorted(maps.Keys(all.of)) {
		archive.Files = append(archive.Files, txtar.File{Name: path, Data: all.of[path].source()})
	}
	return txtar.Format(archive), all.err
}

// stubs collects the declarations of a module.
type stubs struct {
	*module
	plumbing map[string][]string
	of       map[string]*stub // by relative path
	err      error
}

// omits reports whether a name, or a member in the form Type.Name, is plumbing.
func (all *stubs) omits(pkg *types.Package, name string) bool {
	return slices.Contains(all.plumbing[all.relative(pkg.Path())], name)
}

// stub is one package in a baseline.
type stub struct {
	all     *stubs
	pkg     *types.Package
	imports map[string]*types.Package // by their names in this stub
	decls   map[string]string
}

// mention matches the name of a type, with or without its package.
var mention = regexp.MustCompile(`(?:(\w+)\.)?(\w+)`)

// add declares obj and the module's types that it mentions.
func (all *stubs) add(obj types.Object) {
	path := all.relative(obj.Pkg().Path())
	if !strings.HasPrefix(path, "./") {
		return
	}
	s := all.of[path]
	if s == nil {
		s = &stub{all: all, pkg: obj.Pkg(), imports: map[string]*types.Package{}, decls: map[string]string{}}
		all.of[path] = s
	}
	if s.decls[obj.Name()] != "" {
		return
	}
	decl := s.declare(obj)
	s.decls[obj.Name()] = decl
	for _, m := range mention.FindAllStringSubmatch(decl, -1) {
		pkg := s.pkg
		if imported := s.imports[m[1]]; imported != nil {
			pkg = imported
		}
		if t, ok := pkg.Scope().Lookup(m[2]).(*types.TypeName); ok && !all.omits(pkg, t.Name()) {
			all.add(t)
		}
	}
	if _, isType := obj.(*types.TypeName); isType {
		all.addConstants(path, obj.Type())
	}
}

// addConstants declares the exported values of a type, such as the result codes.
func (all *stubs) addConstants(path string, of types.Type) {
	pkg, err := all.Import(path) // until then, a package has only the names that others mention
	if err != nil {
		all.err = err
		return
	}
	for _, name := range pkg.Scope().Names() {
		if c, ok := pkg.Scope().Lookup(name).(*types.Const); ok && c.Exported() && c.Type() == of && !all.omits(pkg, name) {
			all.add(c)
		}
	}
}

func (s *stub) source() []byte {
	b := fmt.Appendf(nil, "package %s\n", s.pkg.Name())
	for _, name := range slices.Sorted(maps.Keys(s.imports)) {
		b = fmt.Appendf(b, "import %s %q\n", name, s.all.relative(s.imports[name].Path()))
	}
	for _, name := range slices.Sorted(maps.Keys(s.decls)) {
		b = fmt.Appendln(b, s.decls[name])
	}
	return b
}

// qualify imports pkg under a name that is free.
func (s *stub) qualify(pkg *types.Package) string {
	if pkg == s.pkg {
		return ""
	}
	name := pkg.Name()
	for s.imports[name] != nil && s.imports[name] != pkg || s.pkg.Scope().Lookup(name) != nil {
		name += "_"
	}
	s.imports[name] = pkg
	return name
}

// madeUp matches the names that the compiler gives to unnamed results.
var madeUp = regexp.MustCompile(`#\w+ |~r\d+ `)

func (s *stub) text(t types.Type) string {
	return madeUp.ReplaceAllString(types.TypeString(t, s.qualify), "_ ")
}

func (s *stub) declare(obj types.Object) string {
	switch obj := obj.(type) {
	case *types.Const:
		return s.constant(obj)
	case *types.Var:
		return "var " + obj.Name() + " " + s.text(obj.Type())
	case *types.Func:
		decl := "func " + obj.Name() + s.signature(obj)
		if obj.Signature().TypeParams().Len() > 0 {
			decl += " {}" // a generic function needs a body
		}
		return decl
	}
	if alias, ok := obj.Type().(*types.Alias); ok {
		return "type " + obj.Name() + s.parameters(alias.TypeParams()) + " = " + s.text(alias.Rhs())
	}
	named := obj.Type().(*types.Named)
	decl := "type " + obj.Name() + s.parameters(named.TypeParams()) + " " + s.underlying(named)
	for method := range named.Methods() {
		if method.Exported() && !s.all.omits(s.pkg, obj.Name()+"."+method.Name()) {
			decl += "\nfunc (" + s.text(method.Signature().Recv().Type()) + ") " + method.Name() + s.signature(method)
		}
	}
	return decl
}

func (s *stub) constant(c *types.Const) string {
	value := c.Val().ExactString()
	if c.Val().Kind() == constant.Float {
		value = "1.0 * " + value // it may be written as a fraction
	}
	basic, _ := c.Type().(*types.Basic)
	if basic == nil || basic.Info()&types.IsUntyped == 0 {
		return fmt.Sprintf("const %s %s = %s", c.Name(), s.text(c.Type()), value)
	}
	if basic.Kind() == types.UntypedRune {
		value = `'\000' + ` + value
	}
	return fmt.Sprintf("const %s = %s", c.Name(), value)
}

func (s *stub) signature(f *types.Func) string {
	return strings.TrimPrefix(s.text(f.Type()), "func")
}

func (s *stub) parameters(list *types.TypeParamList) string {
	if list.Len() == 0 {
		return ""
	}
	var all []string
	for p := range list.TypeParams() {
		all = append(all, p.Obj().Name()+" "+s.text(p.Constraint()))
	}
	return "[" + strings.Join(all, ", ") + "]"
}

// underlying leaves out the unexported fields of a struct, and keeps what they mean to other
// packages: promoted names, and whether values can be compared.
func (s *stub) underlying(named *types.Named) string {
	st, ok := named.Underlying().(*types.Struct)
	if !ok {
		return s.text(named.Underlying())
	}
	var fields []string
	for f := range st.Fields() {
		switch {
		case f.Embedded() && s.all.omits(s.pkg, f.Name()):
		case f.Embedded():
			fields = append(fields, s.text(f.Type()))
		case f.Exported() && !s.all.omits(s.pkg, named.Obj().Name()+"."+f.Name()):
			fields = append(fields, f.Name()+" "+s.text(f.Type()))
		}
	}
	if !types.Comparable(st) {
		fields = append(fields, "_ func()")
	}
	return "struct{" + strings.Join(fields, "; ") + "}"
}
