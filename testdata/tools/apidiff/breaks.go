package main

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/txtar"
)

// breaks lists what would break a program that was written against the baseline.
func (m *module) breaks(baseline []byte) (breaks []string) {
	for _, file := range txtar.Parse(baseline).Files {
		for _, b := range m.packageBreaks(file) {
			breaks = append(breaks, file.Name+": "+b)
		}
	}
	return breaks
}

// packageBreaks compares one package. Its former declarations import the present packages.
func (m *module) packageBreaks(file txtar.File) (breaks []string) {
	now, err := m.Import(file.Name)
	if err != nil {
		return []string{err.Error()}
	}
	fset := token.NewFileSet()
	source, err := parser.ParseFile(fset, file.Name, file.Data, parser.SkipObjectResolution)
	if err != nil {
		return []string{err.Error()}
	}
	config := types.Config{Importer: m, IgnoreFuncBodies: true}
	old, err := config.Check(now.Path(), fset, []*ast.File{source}, nil)
	if err != nil {
		return []string{err.Error()}
	}
	moved := movesOf(old, now)
	breaks = moved.breaks(old)
	if old, err = moved.follow(&config, now.Path(), fset, source); err != nil {
		return append(breaks, err.Error())
	}
	for _, b := range incompatible(old, now) {
		if moved[subject.FindString(b)] == nil { // those are compared already
			breaks = append(breaks, b)
		}
	}
	slices.Sort(breaks)
	return breaks
}

// incompatible lists the changes from old to now that would break a program.
func incompatible(old, now *types.Package) (breaks []string) {
	for _, change := range apidiff.Changes(old, now).Changes {
		name, what, _ := strings.Cut(change.Message, ": ")
		if change.Compatible || strings.HasPrefix(what, "value changed") && rose(name, old, now) {
			continue
		}
		if !token.IsExported(name) && strings.HasPrefix(what, "old is comparable") {
			continue // it matters only inside an exported type, which is reported itself
		}
		breaks = append(breaks, change.Message)
	}
	return breaks
}

// mayRise matches the constants that state a limit or the newest version of something. Other
// numbers, such as result codes and exit codes, are stored or sent and must stay.
var mayRise = regexp.MustCompile(`^Max|Version$`)

func rose(name string, old, now *types.Package) bool {
	was, _ := old.Scope().Lookup(name).(*types.Const)
	is, _ := now.Scope().Lookup(name).(*types.Const)
	if was == nil || is == nil || was.Val().Kind() != constant.Int || is.Val().Kind() != constant.Int {
		return false
	}
	return mayRise.MatchString(name) && constant.Compare(is.Val(), token.GTR, was.Val())
}
