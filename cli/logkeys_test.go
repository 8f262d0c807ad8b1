package cli

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// logKeys are all keys of log lines, apart from those of libraries. People search for them, so a
// new name for an old key breaks their alerts.
const logKeys = `
	action addr admin again_in asked_at asked_by before boot change client client_tcp client_ws
	clients cluster code conn detail dev_mode dialled differences dropped entry epoch err events
	expect expires file flags for founded free_bytes from generation hint host id incarnation index
	joiner key key_name kind lane lasted layer left_out listener mesh messages method moved name names nodes
	now ok origin own_generation panic part path peer proto rate reason remote repaired result
	routes rows seq session sessions stack target term text times tls to token token_id took_ms transport
	type url version via wait was
`

// firstKey is where the keys begin among the arguments of a call that logs.
var firstKey = map[string]int{"Debug": 1, "Info": 1, "Warn": 1, "Error": 1, "Log": 3, "Write": 3, "say": 3, "sayLocked": 3, "note": 2, "With": 0, "Group": 1}

var logger = regexp.MustCompile(`(?i)log$|logger|summary|audit|refusals|^s$|^a$`)

// TestLogKeys: no key of the log changes by accident, and the documented ones exist.
func TestLogKeys(t *testing.T) {
	found := map[string]bool{}
	for _, dir := range []string{"../mesh", "../node", "../raftfsm", "serve"} {
		err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if d.Name() == "test" || d.Name() == "client" {
				return fs.SkipDir
			}
			if err == nil && strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
				err = keysOf(path, found)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if got := strings.Join(slices.Sorted(maps.Keys(found)), " "); got != strings.Join(strings.Fields(logKeys), " ") {
		t.Errorf("the keys of the log are now\n%s\nIs there a key for that already? "+
			"If not, change the list, and tell operators in docs/operate/operate.md", got)
	}
	readme, err := os.ReadFile("../docs/operate/operate.md")
	if err != nil {
		t.Fatal(err)
	}
	_, logs, _ := strings.Cut(string(readme), "\n## Logs\n")
	logs, _, _ = strings.Cut(logs, "\n## ")
	_, logs, _ = strings.Cut(logs, "| key |") // behind the table of levels
	keys := regexp.MustCompile("(?m)^\\| `([a-z_`, ]+)` \\|").FindAllStringSubmatch(logs, -1)
	for _, row := range keys {
		for key := range strings.SplitSeq(row[1], "`, `") {
			if !found[key] && !slices.Contains([]string{"time", "level", "msg", "times"}, key) {
				t.Errorf("docs/operate/operate.md names the key %q, which no line has", key)
			}
		}
	}
	if len(keys) < 5 {
		t.Errorf("docs/operate/operate.md documents %d rows of keys", len(keys))
	}
}

func keysOf(path string, found map[string]bool) error {
	f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	add := func(args []ast.Expr) {
		for i := 0; i < len(args); i += 2 {
			if lit, ok := args[i].(*ast.BasicLit); ok && lit.Kind == token.STRING {
				key, _ := strconv.Unquote(lit.Value)
				found[key] = true
			}
		}
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			// The keys of such a line are gathered first.
			if nameOf(n.Fun) == "append" && slices.Contains([]string{"line", "attrs"}, nameOf(n.Args[0])) {
				add(n.Args[1:])
			}
			sel, ok := n.Fun.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			first, logs := firstKey[sel.Sel.Name]
			if logs && len(n.Args) > first && logger.MatchString(nameOf(sel.X)) {
				add(n.Args[first:])
			}
		case *ast.CompositeLit:
			if list, ok := n.Type.(*ast.ArrayType); ok && list.Len == nil && nameOf(list.Elt) == "any" && len(n.Elts)%2 == 0 {
				add(n.Elts)
			}
		}
		return true
	})
	return nil
}

// nameOf is the last name of an expression.
func nameOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.CallExpr:
		return nameOf(e.Fun)
	}
	return ""
}
