// Package mosquitto turns the configuration of a Mosquitto broker into the settings of a node.
//
// The node never admits a client, or allows it anything, that Mosquitto would have refused. Where a
// listener has a restriction that a node cannot express, that listener is left out, with a note.
package mosquitto

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"imroute/node/textfile"
)

// maxFile is the most bytes of one configuration file.
const maxFile = 1 << 20

// line is one option. The zero line stands for an option that is not set.
type line struct {
	file        string
	number      int
	name, value string
}

func (l line) given() bool { return l.name != "" }

func (l line) place() string { return fmt.Sprintf("%s:%d", l.file, l.number) }

func (l line) errorf(format string, args ...any) error {
	return fmt.Errorf("%s: %s: %w", l.place(), l.name, fmt.Errorf(format, args...))
}

// word returns the first word of the value. Mosquitto ignores what follows a number or a keyword.
func (l line) word() string {
	word, _ := cutWord(l.value)
	return word
}

func cutWord(text string) (word, rest string) {
	if i := strings.IndexFunc(text, unicode.IsSpace); i >= 0 {
		return text[:i], strings.TrimSpace(text[i:])
	}
	return text, ""
}

// splitLines returns the options of one file.
func splitLines(file, text string) (lines []line) {
	for i, written := range strings.Split(text, "\n") {
		if written = strings.TrimSpace(written); written != "" && written[0] != '#' {
			name, value := cutWord(written)
			lines = append(lines, line{file, i + 1, name, value})
		}
	}
	return lines
}

func readLines(file string) ([]line, error) {
	text, err := textfile.Read(file, maxFile)
	return splitLines(file, string(text)), err
}

// included returns the files of an include_dir in Mosquitto's order, which is a, B, b.
func included(dir string) (files []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if name := e.Name(); strings.HasSuffix(name, ".conf") && name != ".conf" && !e.IsDir() {
			files = append(files, filepath.Join(dir, name))
		}
	}
	slices.SortFunc(files, func(a, b string) int {
		return slices.CompareFunc([]rune(a), []rune(b), func(x, y rune) int {
			return cmp.Or(cmp.Compare(unicode.ToUpper(x), unicode.ToUpper(y)), cmp.Compare(x, y))
		})
	})
	return files, err
}

// locate returns the absolute path of a file or folder that the configuration names. That may have been
// written for a container or another machine, so what is not at its place is looked for in home, the
// folder of the main file: /mosquitto/config/certs/a.pem as home/config/certs/a.pem, home/certs/a.pem and so on.
func locate(written, home string) (path string, moved, found bool) {
	if _, err := os.Stat(written); !errors.Is(err, fs.ErrNotExist) {
		path, err = filepath.Abs(written)
		return path, false, err == nil
	}
	parts := strings.FieldsFunc(written, func(r rune) bool { return r == '/' || r == '\\' })
	for i := range parts {
		path := filepath.Join(home, filepath.Join(parts[i:]...))
		if _, err := os.Stat(path); err == nil {
			return path, true, true
		}
	}
	return written, false, false
}
