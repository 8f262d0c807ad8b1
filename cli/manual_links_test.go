package cli

import (
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	codeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	link      = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading   = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInSlug = regexp.MustCompile(`[^\pL\pN _-]`)
	// sourceFile matches the name of a file of the project. Other names, such as those of a data
	// folder, have other endings.
	sourceFile = regexp.MustCompile("`([\\w./-]*\\w\\.(?:go|md|txtar|mjs|patch))`")
)

// projectFiles returns the files and folders of the project, as paths from its root.
func projectFiles(t *testing.T) (files []string) {
	t.Helper()
	err := filepath.WalkDir("..", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (slices.Contains([]string{".git", ".results", "node_modules"}, d.Name()) || name == filepath.Join("..", "dist")) {
			return fs.SkipDir
		}
		files = append(files, strings.TrimPrefix(filepath.ToSlash(name), "../"))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// anchors returns the anchors that GitHub makes of a page's headings.
func anchors(text string) (all []string) {
	for _, m := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(text, ""), -1) {
		slug := notInSlug.ReplaceAllString(strings.ToLower(m[1]), "")
		all = append(all, strings.ReplaceAll(slug, " ", "-"))
	}
	return all
}

// TestManualLinks checks the links of every page, and the source files that it names.
func TestManualLinks(t *testing.T) {
	files := projectFiles(t)
	linked := map[string]bool{}
	for _, name := range files {
		if path.Ext(name) != ".md" {
			continue
		}
		prose := codeBlock.ReplaceAllString(readText(t, "../"+name), "")
		for _, m := range link.FindAllStringSubmatch(prose, -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(m[1], "#")
			target := name
			if file != "" {
				target = path.Join(path.Dir(name), file)
				linked[target] = true
			}
			if !slices.Contains(files, target) {
				t.Errorf("%s links to %s, which does not exist", name, m[1])
			} else if anchor != "" && !slices.Contains(anchors(readText(t, "../"+target)), anchor) {
				t.Errorf("%s links to %s, which has no such heading", name, m[1])
			}
		}
		for _, m := range sourceFile.FindAllStringSubmatch(prose, -1) {
			named := func(file string) bool { return strings.HasSuffix("/"+file, "/"+strings.TrimLeft(m[1], "./")) }
			if !slices.ContainsFunc(files, named) && !strings.HasPrefix(m[1], ".results/") { // runs write those
				t.Errorf("%s names the file %s, which does not exist", name, m[1])
			}
		}
	}
	for _, name := range files {
		if strings.HasPrefix(name, "docs/") && path.Ext(name) != "" && !linked[name] && !strings.HasPrefix(name, "docs/examples/") {
			t.Errorf("no page links to %s", name)
		}
	}
}

// TestNamedPathsExist checks the folders that the pages name. Pages for contributors may leave out the
// beginning of a path. In the others, only a path from the project's root is known to be one of ours.
func TestNamedPathsExist(t *testing.T) {
	var (
		anyPath  = regexp.MustCompile("`(?:\\./)?([\\w-][\\w.-]*/[\\w./-]*)`")
		rootPath = regexp.MustCompile("[`\\s](?:\\./)?((?:cli|docs|mesh|node|raftfsm|testdata)/[\\w./-]*\\w)")
		foreign  = []string{"dist/", "testing/synctest"}
		// These pages are for contributors, like those in docs/develop.
		besideCode = []string{"node/README.md", "cli/internal/dist/RELEASING.md", "testdata/formats/README.md", "testdata/scenarios/README.md"}
	)
	files := projectFiles(t)
	checked := 0
	for _, name := range files {
		if path.Ext(name) != ".md" {
			continue
		}
		patterns := []*regexp.Regexp{rootPath}
		if strings.HasPrefix(name, "docs/develop/") || slices.Contains(besideCode, name) {
			patterns = append(patterns, anyPath)
		}
		text := readText(t, "../"+name)
		var paths []string
		for _, pattern := range patterns {
			for _, m := range pattern.FindAllStringSubmatch(text, -1) {
				paths = append(paths, m[1])
			}
		}
		slices.Sort(paths)
		for _, named := range slices.Compact(paths) {
			endsLikeIt := func(file string) bool { return strings.HasSuffix("/"+file, "/"+path.Clean(named)) }
			if !slices.ContainsFunc(files, endsLikeIt) && !slices.Contains(foreign, named) {
				t.Errorf("%s names %s, which does not exist", name, named)
			}
			checked++
		}
	}
	if checked == 0 {
		t.Error("no page names a path")
	}
}

// manualPages returns the pages of the manual, as paths from docs.
func manualPages(t *testing.T) (pages []string) {
	t.Helper()
	for _, name := range projectFiles(t) {
		if page, inManual := strings.CutPrefix(name, "docs/"); inManual && path.Ext(page) == ".md" {
			pages = append(pages, page)
		}
	}
	return pages
}

func TestManualIndexHasEveryPage(t *testing.T) {
	index := readText(t, "../docs/README.md")
	for _, page := range manualPages(t) {
		if page != "README.md" && !strings.Contains(index, "]("+page+")") {
			t.Errorf("docs/README.md lacks %s", page)
		}
	}
}

func TestManualStaysSmall(t *testing.T) {
	const maxPages, maxReadmeWords = 47, 900
	if n := len(strings.Fields(readText(t, "../README.md"))); n > maxReadmeWords {
		t.Errorf("README has %d words, want at most %d: move details to the manual", n, maxReadmeWords)
	}
	if n := len(manualPages(t)); n > maxPages {
		t.Errorf("the manual has %d pages, want at most %d: add to the page of the topic instead", n, maxPages)
	}
}

func TestHintsNameRealHeadings(t *testing.T) {
	var headings []string
	for _, page := range manualPages(t) {
		for _, m := range heading.FindAllStringSubmatch(readText(t, "../docs/"+page), -1) {
			headings = append(headings, m[1])
		}
	}
	hint := regexp.MustCompile(`see '([^']+)' in the manual`)
	checked := 0
	for name, source := range sourceFiles(t) {
		for _, m := range hint.FindAllStringSubmatch(source, -1) {
			if !slices.Contains(headings, m[1]) {
				t.Errorf("%s refers to %q, which is no heading in the manual", name, m[1])
			}
			checked++
		}
	}
	if checked == 0 {
		t.Error("no hint refers to the manual")
	}
}

func TestMonitoringNamesRealMetrics(t *testing.T) {
	facts := metricFacts(t, sourceFiles(t))
	named := regexp.MustCompile("`(imroute_\\w+)`").FindAllStringSubmatch(readText(t, "../docs/operate/operate.md"), -1)
	if len(named) == 0 {
		t.Fatal("docs/operate/operate.md names no metric")
	}
	for _, m := range named {
		if !slices.ContainsFunc(facts, func(fact string) bool { return strings.HasPrefix(fact, m[1]+" ") }) {
			t.Errorf("docs/operate/operate.md names the metric %s, which does not exist", m[1])
		}
	}
}

// Other pages may only quote figures. They stand, with their method, on the page on performance.
func TestPagesQuoteMeasuredFigures(t *testing.T) {
	measured := readText(t, "../docs/reference/performance.md")
	for _, quote := range []struct{ page, heading, figure string }{
		{"README.md", "Headline figures", `\| ([\d,]+) \|`},
		{"docs/start/concepts.md", "When to choose something else", `([\d,]+) (?:commits|jobs)`},
	} {
		_, section, _ := strings.Cut(readText(t, "../"+quote.page), "\n## "+quote.heading+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		figures := regexp.MustCompile(quote.figure).FindAllStringSubmatch(section, -1)
		if len(figures) == 0 {
			t.Errorf("%s has no figures below %q", quote.page, quote.heading)
		}
		for _, m := range figures {
			if !strings.Contains(measured, "| "+m[1]+" |") {
				t.Errorf("%s has the figure %s, and docs/reference/performance.md does not", quote.page, m[1])
			}
		}
	}
}
