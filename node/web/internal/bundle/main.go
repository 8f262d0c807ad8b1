// Command bundle joins the modules in node/web/sdk into node/web/imroute.js, the one file that nodes
// serve and the npm package contains. "make sdk" runs it in the root of the module. The result is
// checked in, so that "go build" needs no other step.
//
// The modules share one scope afterwards. So they import by name, without renaming, and no two
// declare the same name at their top level. Only index.js exports to applications.
package main

import (
	"fmt"
	"io/fs"
	"log"
	"os"
	"regexp"
	"strings"
)

const (
	sources = "node/web/sdk"
	result  = "node/web/imroute.js"
	entry   = "index.js"
)

func main() {
	log.SetFlags(0)
	text, err := bundle(os.DirFS(sources))
	if err == nil {
		err = os.WriteFile(result, []byte(text), 0o644)
	}
	if err != nil {
		log.Fatal("bundle: ", err)
	}
}

var (
	link        = regexp.MustCompile(`(?m)^(import|export) (\{[^}]*\}) from "\./([\w-]+\.js)";\n`)
	declaration = regexp.MustCompile(`(?m)^(?:export )?((?:const|let|class|function|async function) (\w+))`)
	otherLink   = regexp.MustCompile(`(?m)^(import|export)\b.*`)
	forTools    = regexp.MustCompile(`(?m)^(// @ts-check|/\*\* @import .*)\n`)
	blankLines  = regexp.MustCompile(`\n{3,}`)
)

type bundler struct {
	files    fs.FS
	visited  map[string]bool
	declared map[string]string // the module of each top-level name
	out      strings.Builder
}

// bundle returns the modules as one, each after those that it imports.
func bundle(files fs.FS) (string, error) {
	b := &bundler{files: files, visited: map[string]bool{}, declared: map[string]string{}}
	fmt.Fprintf(&b.out, "// Code generated from %s by \"make sdk\". DO NOT EDIT.\n", sources)
	err := b.add(entry)
	return blankLines.ReplaceAllString(b.out.String(), "\n\n"), err
}

func (b *bundler) add(name string) error {
	if b.visited[name] {
		return nil
	}
	b.visited[name] = true
	source, err := fs.ReadFile(b.files, name)
	if err != nil {
		return err
	}
	text, exports := string(source), ""
	for _, m := range link.FindAllStringSubmatch(text, -1) {
		verb, names, from := m[1], m[2], m[3]
		if strings.Contains(names, " as ") || verb == "export" && name != entry {
			return fmt.Errorf("%s: %s %s: only %s may export from other modules, and nobody may rename", name, verb, names, entry)
		}
		if verb == "export" {
			exports += "export " + names + ";\n"
		}
		if err := b.add(from); err != nil {
			return err
		}
	}
	for _, m := range declaration.FindAllStringSubmatch(text, -1) {
		if other := b.declared[m[2]]; other != "" {
			return fmt.Errorf("%s and %s both declare %s: rename one", other, name, m[2])
		}
		b.declared[m[2]] = name
	}
	text = forTools.ReplaceAllString(link.ReplaceAllString(text, ""), "")
	text = declaration.ReplaceAllString(text, "$1")
	if line := otherLink.FindString(text); line != "" {
		return fmt.Errorf(`%s: %s: want import { a, b } from "./x.js", or export before a declaration`, name, line)
	}
	fmt.Fprintf(&b.out, "\n// ---- %s ----\n%s%s", name, text, exports)
	return nil
}
