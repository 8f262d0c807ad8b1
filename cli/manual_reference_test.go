package cli

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"imroute/cli/internal/help"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/local"
)

var updateManual = flag.Bool("update-manual", false, "write the generated pages of docs anew")

// generatedMark ends the hand-written part of a reference page.
const generatedMark = "<!-- `make docs` generates the rest of this page. -->\n"

func TestManualReference(t *testing.T) {
	pages := map[string]func(*testing.T, *manualPage){
		"commands.md": commandsPage, "codes.md": codesPage, "metrics.md": metricsPage,
	}
	for name, generate := range pages {
		t.Run(name, func(t *testing.T) {
			path := "../docs/reference/" + name
			have := readText(t, path)
			head, _, found := strings.Cut(have, generatedMark)
			if !found {
				t.Fatalf("%s lacks the line %q", name, generatedMark)
			}
			var p manualPage
			generate(t, &p)
			want := head + generatedMark + p.String()
			if *updateManual {
				if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
					t.Fatal(err)
				}
			} else if diff := cmp.Diff(have, want); diff != "" {
				t.Errorf("docs/reference/%s is stale: run make docs\n%s", name, diff)
			}
		})
	}
}

func readText(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(b), "\r\n", "\n")
}

// manualPage is Markdown in the making.
type manualPage struct{ strings.Builder }

var cellEscaper = strings.NewReplacer("|", `\|`, "\n", " ", "<", "&lt;", "*", `\*`)

func (p *manualPage) table(heads ...string) {
	p.WriteString("\n")
	p.row(heads...)
	p.WriteString(strings.Repeat("| --- ", len(heads)) + "|\n")
}

func (p *manualPage) row(cells ...string) {
	for _, cell := range cells {
		if !strings.HasPrefix(cell, "`") {
			cell = cellEscaper.Replace(cell)
		}
		p.WriteString("| " + cell + " ")
	}
	p.WriteString("|\n")
}

// commandList writes the help of all commands. What several have in common stands once, and the others link to it.
type commandList struct {
	*manualPage
	describedAt map[string]*cobra.Command // by the text of a flag or a command
}

func commandsPage(t *testing.T, p *manualPage) {
	app := kit.NewApp(kit.IOStreams{LookupEnv: func(string) (string, bool) { return "", false }})
	root := kit.NewRoot(app)
	root.AddCommand(commands(app)...)
	list := commandList{p, map[string]*cobra.Command{}}
	// The flags of a node are also the reference for its configuration file, so their tables stay complete.
	start, _, err := root.Find([]string{"node", "start"})
	if err != nil {
		t.Fatal(err)
	}
	start.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			name, usage := describeFlag(f)
			list.describedAt[name+usage] = start
		}
	})
	list.command(root)
}

// firstWith returns the command that describes text. That is c unless another one already does.
func (l commandList) firstWith(text string, c *cobra.Command) *cobra.Command {
	if l.describedAt[text] == nil {
		l.describedAt[text] = c
	}
	return l.describedAt[text]
}

func (l commandList) command(c *cobra.Command) {
	fmt.Fprintf(l, "\n## %s\n\n%s.\n", c.CommandPath(), c.Short)
	var texts []string
	if c.Use != c.Name() { // otherwise the heading is the usage
		texts = append(texts, c.UseLine())
	}
	first := l.firstWith(c.Short+c.Long, c)
	if c.Long != "" && first == c {
		texts = append(texts, strings.TrimRight(c.Long, "\n"))
	}
	if len(texts) > 0 {
		fmt.Fprintf(l, "\n```\n%s\n```\n", strings.Join(texts, "\n\n"))
	}
	if first != c {
		fmt.Fprintf(l, "\nSee %s.\n", commandLink(first))
	}
	for _, section := range help.Sections(c.LocalFlags()) {
		if section.Title != "" {
			fmt.Fprintf(l, "\n### %s\n", section.Title)
		}
		l.flags(c, section.Flags)
	}
	for _, sub := range c.Commands() {
		if !sub.Hidden {
			l.command(sub)
		}
	}
}

func (l commandList) flags(c *cobra.Command, flags []*pflag.Flag) {
	var rows [][]string
	shared := map[string][]string{} // by the link to their description
	for _, f := range flags {
		name, usage := describeFlag(f)
		if first := l.firstWith(name+usage, c); first == c {
			rows = append(rows, []string{name, usage})
		} else {
			target := commandLink(first)
			shared[target] = append(shared[target], "`--"+f.Name+"`")
		}
	}
	if len(rows) > 0 {
		l.table("flag", "meaning")
	}
	for _, row := range rows {
		l.row(row...)
	}
	for _, target := range slices.Sorted(maps.Keys(shared)) {
		fmt.Fprintf(l, "\nAs for %s: %s.\n", target, strings.Join(shared[target], ", "))
	}
}

func describeFlag(f *pflag.Flag) (name, usage string) {
	names, value, usage := help.Describe(f)
	return "`" + strings.TrimSpace(names+" "+value) + "`", usage
}

func commandLink(c *cobra.Command) string {
	path := c.CommandPath()
	return fmt.Sprintf("[`%s`](#%s)", strings.TrimPrefix(path, "imctl "), strings.ReplaceAll(path, " ", "-"))
}

// codesPage takes the meaning of each code from its comment.
func codesPage(t *testing.T, p *manualPage) {
	file, err := parser.ParseFile(token.NewFileSet(), "../mesh/wire/code.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	for _, decl := range file.Decls {
		block, ok := decl.(*ast.GenDecl)
		if !ok || block.Tok != token.CONST || fmt.Sprint(block.Specs[0].(*ast.ValueSpec).Type) != "Code" {
			continue
		}
		fmt.Fprintf(p, "\n## %s\n", strings.TrimSuffix(block.Doc.Text(), ".\n"))
		p.table("code", "name", "class", "meaning")
		for _, spec := range block.Specs {
			constant := spec.(*ast.ValueSpec)
			number := constant.Values[0].(*ast.BasicLit).Value
			n, err := strconv.Atoi(number)
			if err != nil {
				t.Fatal(err)
			}
			code := wire.Code(n)
			meaning := strings.TrimSpace(constant.Doc.Text() + constant.Comment.Text())
			if meaning == "" {
				t.Errorf("code %s has no comment that says what it means", code)
			}
			p.row(number, "`"+code.String()+"`", code.Class().String(), meaning)
		}
	}
}

// A Desc has no other way to tell its content than its text.
var descText = regexp.MustCompile(`fqName: "(\w+)", help: ("(?:[^"\\]|\\.)*").*variableLabels: \{(.*)\}\}`)

func metricsPage(t *testing.T, p *manualPage) {
	n := local.Start(t)
	// A histogram with a label appears with its first value.
	if _, err := n.Send(t.Context(), "nobody", nil); err == nil {
		t.Fatal("a message to nobody was delivered")
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(n.Metrics())
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	kinds := map[string]string{}
	for _, family := range families {
		kinds[family.GetName()] = strings.ToLower(family.GetType().String())
	}
	descs := make(chan *prometheus.Desc, 1000)
	n.Metrics().Describe(descs)
	close(descs)
	rows := map[string][]string{}
	for desc := range descs {
		m := descText.FindStringSubmatch(desc.String())
		if m == nil {
			t.Fatalf("cannot read %s", desc)
		}
		name, label := m[1], m[3]
		help, err := strconv.Unquote(m[2])
		if err != nil {
			t.Fatal(err)
		}
		kind := kinds[name]
		if kind == "" && strings.HasSuffix(name, "_total") {
			kind = "counter"
		} else if kind == "" {
			kind = "gauge"
		}
		rows[name] = []string{"`" + name + "`", kind, label, help}
	}
	p.table("metric", "type", "label", "meaning")
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		p.row(rows[name]...)
	}
}
