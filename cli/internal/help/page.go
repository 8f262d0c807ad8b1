package help

import (
	"fmt"
	"slices"
	"strings"
)

// page is text whose lines have at most width columns.
type page struct {
	strings.Builder
	width int
}

// row is a command or a flag with its description.
type row struct{ name, text string }

func (p *page) heading(title string) { p.WriteString("\n" + title + ":\n") }

// table writes rows in two columns. A name that is too long for its column gets its own line.
func (p *page) table(title string, rows []row) {
	if len(rows) == 0 {
		return
	}
	const margins = 4 // two spaces before a name, and two after it
	column := 0
	for _, r := range rows {
		column = max(column, len(r.name)+margins)
	}
	column = min(column, p.width*2/5)
	p.heading(title)
	for _, r := range rows {
		name := "  " + r.name
		if len(r.name)+margins > column {
			p.WriteString(name + "\n")
			name = ""
		}
		p.wrap(pad(name, column), column, r.text)
	}
}

// prose refills the paragraphs that are too wide. Indented lines are commands or tables, and stay
// as they are.
func (p *page) prose(text string) {
	fixed := func(line string) bool { return line == "" || line[0] == ' ' || line[0] == '\t' }
	tooWide := func(line string) bool { return len(line) > p.width }
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	for len(lines) > 0 {
		end := slices.IndexFunc(lines, fixed)
		if end < 0 {
			end = len(lines)
		}
		if slices.ContainsFunc(lines[:end], tooWide) {
			p.wrap("", 0, strings.Join(lines[:end], " "))
			lines = lines[end:]
		} else {
			p.WriteString(lines[0] + "\n")
			lines = lines[1:]
		}
	}
}

// wrap writes text after prefix, and indents the lines that follow.
func (p *page) wrap(prefix string, indent int, text string) {
	for {
		line, rest := cut(text, p.width-len(prefix))
		p.WriteString(prefix + line + "\n")
		if rest == "" {
			return
		}
		prefix, text = pad("", indent), rest
	}
}

// cut takes one line from text. A word that is longer than the line, such as a JSON object, is
// divided after a comma if it has one.
func cut(text string, width int) (line, rest string) {
	if len(text) <= width {
		return text, ""
	}
	if i := strings.LastIndexByte(text[:width+1], ' '); i > 0 {
		return text[:i], text[i+1:]
	}
	if i := strings.LastIndexByte(text[:width], ','); i > 0 {
		return text[:i+1], text[i+1:]
	}
	line, rest, _ = strings.Cut(text, " ")
	return line, rest
}

func pad(text string, width int) string { return fmt.Sprintf("%-*s", width, text) }
