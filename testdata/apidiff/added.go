package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/tools/txtar"
)

// mayBeAdded matches the new names that a closed package may get. A feature level is part of the
// format of Raft's log, which package raftfsm defines.
var mayBeAdded = regexp.MustCompile(`^\./raftfsm: \w+FeatureLevel$`)

// forbiddenAdditions lists the exported names that closed packages have gained since the baseline.
func (m *module) forbiddenAdditions(baseline []byte) (added []string) {
	released := map[string][]byte{}
	for _, file := range txtar.Parse(baseline).Files {
		released[file.Name] = file.Data
	}
	offered := m.offeredTypes()
	for _, path := range m.public {
		if !m.closed[path] {
			continue
		}
		names, err := m.newNames(path, released[m.relative(path)])
		if err != nil {
			names = []string{err.Error()}
		}
		for _, name := range names {
			if typ, _, member := strings.Cut(name, "."); !member || !offered[path+"."+typ] {
				added = append(added, m.relative(path)+": "+name)
			}
		}
	}
	return slices.DeleteFunc(added, mayBeAdded.MatchString)
}

// unlisted returns the names that are not a line of list.
func unlisted(names []string, list string) []string {
	for line := range strings.Lines(list) {
		names = slices.DeleteFunc(names, func(name string) bool { return name == strings.TrimSpace(line) })
	}
	return names
}

// offeredTypes returns the types that packages for users offer under an alias, such as node.Limits.
// They belong to the users, and may get fields and methods.
func (m *module) offeredTypes() map[string]bool {
	offered := map[string]bool{}
	for _, path := range m.public {
		pkg, err := m.Import(path)
		if m.closed[path] || err != nil { // breaks reports the error
			continue
		}
		for _, name := range pkg.Scope().Names() {
			alias, _ := pkg.Scope().Lookup(name).(*types.TypeName)
			if alias != nil && alias.Exported() && alias.IsAlias() {
				offered[types.Unalias(alias.Type()).String()] = true
			}
		}
	}
	return offered
}

// newNames compares a package with its declarations in the baseline, which are nil for a new package.
func (m *module) newNames(path string, declarations []byte) ([]string, error) {
	now, err := m.Import(path)
	if err != nil {
		return nil, err
	}
	names := exportedNames(now)
	if declarations == nil {
		return names, nil
	}
	fset := token.NewFileSet()
	source, err := parser.ParseFile(fset, path, declarations, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	config := types.Config{Importer: m, IgnoreFuncBodies: true}
	old, err := config.Check(path, fset, []*ast.File{source}, nil)
	if err != nil {
		return nil, err
	}
	had := exportedNames(old)
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(had, name) }), nil
}

// exportedNames returns the names of a package, with the fields and methods of the types that it
// defines. A type behind an alias belongs to another package, and may grow there.
func exportedNames(pkg *types.Package) (names []string) {
	for _, name := range pkg.Scope().Names() {
		obj := pkg.Scope().Lookup(name)
		if !obj.Exported() {
			continue
		}
		names = append(names, name)
		if defined, ok := obj.(*types.TypeName); ok && !defined.IsAlias() {
			for _, member := range members(defined.Type().(*types.Named)) {
				if member.Exported() {
					names = append(names, name+"."+member.Name())
				}
			}
		}
	}
	return names
}

func members(t *types.Named) (list []types.Object) {
	for method := range t.Methods() {
		list = append(list, method)
	}
	if fields, ok := t.Underlying().(*types.Struct); ok {
		for field := range fields.Fields() {
			list = append(list, field)
		}
	}
	return list
}
