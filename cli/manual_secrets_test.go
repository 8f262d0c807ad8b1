package cli

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// exposures are the ways in which a reader who copies our text would expose a secret. Other users of a machine can
// read command lines, and so can every caller of Go's default mux, to which a library adds /debug/vars.
var exposures = []struct {
	what    string
	pattern *regexp.Regexp
	samples []string
}{
	{
		"serves the default mux",
		regexp.MustCompile(`http\.Handle(Func)?\(|http\.(ListenAndServe|Serve)(TLS)?\(.*\bnil\)|Handler: *(nil|http\.DefaultServeMux)|Serve\w*\(.*DefaultServeMux`),
		[]string{`http.HandleFunc("/", f)`, `check(http.ListenAndServe(*listen, nil))`, `http.Serve(l, http.DefaultServeMux)`},
	},
	{
		"has a server without a handler",
		regexp.MustCompile(`http\.Server\{(Addr: [^,{}]+)?\}`),
		[]string{`&http.Server{Addr: *listen}`, `http.Server{}`},
	},
	{
		"takes a secret as a flag",
		regexp.MustCompile(`(?i)(\bflag\.String(Var)?|add_argument)\([^"]*"-*([a-z-]*(secret|password|token|api-key)|database|dsn)"`),
		[]string{`flag.String("secret", "", "")`, `flag.String("database", "", "URL")`, `parser.add_argument("--api-key")`},
	},
	{
		"passes a secret as an argument",
		regexp.MustCompile(`(^|[\s"'\x60(])--?(secret|token|password|client-token|webhook-secret)[ =]["']?[A-Z$<…\[{]|--from-literal|` +
			`--(store|database)[ =]\S+://\w+:[^@\s]+@|\s-P ["$\w]|(-H|--header) ["']Authorization|curl .*(-u|--user) \S+:|mosquitto_passwd -b .*[A-Z$"]`),
		[]string{
			`imctl node start --secret SECRET`, `tunnel -secret … -join …`, `- --token=$(TOKEN)`, `mosquitto_sub -P "$(cat password)"`,
			`curl -H "Authorization: Bearer $KEY"`, `kubectl create secret generic s --from-literal=a=b`, `--store postgres://u:p@db/chat`,
		},
	},
}

// TestNothingExposesASecret reads the examples, the guides, the templates of "imctl deploy", and the commands' help.
func TestNothingExposesASecret(t *testing.T) {
	for _, e := range exposures {
		for _, sample := range e.samples {
			if !e.pattern.MatchString(sample) {
				t.Errorf("the test misses that this %s: %s", e.what, sample)
			}
		}
	}
	read := 0
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		switch name := filepath.ToSlash(path); {
		case err != nil:
			return err
		case d.IsDir() && name != ".." && skippedFolders.MatchString(d.Name()):
			return filepath.SkipDir
		case d.Type().IsRegular() && copiedByReaders.MatchString(name) && !notCopied.MatchString(name):
			read++
			for i, line := range strings.Split(readText(t, path), "\n") {
				for _, e := range exposures {
					if e.pattern.MatchString(line) {
						t.Errorf("%s:%d %s: %s", name, i+1, e.what, strings.TrimSpace(line))
					}
				}
			}
		}
		return nil
	})
	if err != nil || read < 100 {
		t.Errorf("%d files were read: %v", read, err)
	}
}

var (
	skippedFolders  = regexp.MustCompile(`^(\..*|node_modules|target|testdata)$`)
	copiedByReaders = regexp.MustCompile(`^\.\./(docs|cli)/|\.md$|/example\w*_test\.go$`)
	notCopied       = regexp.MustCompile(`^\.\./cli/.*_test\.go$|/internal/test/.*\.go$|/changelog\.md$|/react-chat/dist/|\.(png|pgo)$`)
)
