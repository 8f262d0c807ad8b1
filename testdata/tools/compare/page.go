package main

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

// A page has each table in a block between two comments. Its block "origin" says when and where most of them were measured, and
// only the others begin with such a sentence.

const originBlock = "origin"

var (
	blockPattern  = regexp.MustCompile(`(?s)<!-- figures: ([\w-]+) -->(.*?)<!-- end -->`)
	originPattern = regexp.MustCompile(`^Measured on .*`)
)

// block is the content between two such comments. It has no text until its table has been measured.
type block struct{ origin, text string }

// page is a Markdown file with blocks.
type page struct {
	path, text string
	tables     map[string]block // by name. Each has its origin
}

func readPage(path string) (page, error) {
	text, err := os.ReadFile(path)
	p := page{path: path, text: string(text), tables: map[string]block{}}
	for _, match := range blockPattern.FindAllStringSubmatch(p.text, -1) {
		content := strings.TrimSpace(match[2])
		origin := originPattern.FindString(content)
		p.tables[match[1]] = block{origin, strings.TrimSpace(content[len(origin):])}
	}
	usual := p.tables[originBlock].origin
	delete(p.tables, originBlock)
	for name, b := range p.tables {
		if b.origin == "" && b.text != "" {
			p.tables[name] = block{usual, b.text}
		}
	}
	return p, err
}

// pageWith returns the one of -pages that has a table. It reads them anew, because a table takes minutes.
func pageWith(table string) (p page, found bool, err error) {
	for path := range strings.SplitSeq(*pages, ",") {
		if p, err = readPage(path); err != nil {
			return p, false, err
		}
		if _, found = p.tables[table]; found {
			break
		}
	}
	return p, found, nil
}

func (p page) usualOrigin() (usual string) {
	tables := map[string]int{}
	for _, b := range p.tables {
		if b.text != "" {
			tables[b.origin]++
		}
	}
	for _, origin := range slices.Sorted(maps.Keys(tables)) {
		if tables[origin] >= tables[usual] {
			usual = origin
		}
	}
	return usual
}

func (p page) write() error {
	usual := p.usualOrigin()
	text := blockPattern.ReplaceAllStringFunc(p.text, func(former string) string {
		name := blockPattern.FindStringSubmatch(former)[1]
		content := p.tables[name].text
		switch origin := p.tables[name].origin; {
		case name == originBlock:
			content = usual
		case content == "":
			return former
		case origin != usual:
			content = origin + "\n\n" + content
		}
		return fmt.Sprintf("<!-- figures: %s -->\n\n%s\n\n<!-- end -->", name, content)
	})
	return os.WriteFile(p.path, []byte(text), 0o644)
}
