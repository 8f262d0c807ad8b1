package main

import (
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

var (
	codeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	fileLink  = regexp.MustCompile(`\]\(([^)\s#:]+)[#)]`) // a URL has a colon
)

// writeManual copies README.md into dir, with every file that its links lead to, directly or through
// other pages. The files keep their paths, so the links work outside the source tree.
func writeManual(source fs.FS, dir string) error {
	names := []string{"README.md"}
	linkedFrom := map[string]string{"README.md": "the manual"}
	for i := 0; i < len(names); i++ {
		name := names[i]
		b, err := fs.ReadFile(source, name)
		if err != nil {
			return fmt.Errorf("a link in %s must lead to a file: %w", linkedFrom[name], err)
		}
		if err := writeFile(filepath.Join(dir, filepath.FromSlash(name)), b); err != nil {
			return err
		}
		if !strings.HasSuffix(name, ".md") {
			continue
		}
		for _, m := range fileLink.FindAllSubmatch(codeBlock.ReplaceAll(b, nil), -1) {
			target := path.Join(path.Dir(name), string(m[1]))
			if linkedFrom[target] == "" {
				linkedFrom[target] = name
				names = append(names, target)
			}
		}
	}
	return nil
}
