//go:build linux

package examplestest

import (
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/wait"
)

const (
	tutorialPage = root + "/docs/start/chat-in-production.md"
	tutorialApp  = "docs/examples/react-chat"
)

// codeBlock matches a block of a page, with its language and its text.
var codeBlock = regexp.MustCompile("(?s)```(\\w+)\n(.*?)```")

// appFiles returns the texts of the tutorial's app by their paths.
func appFiles(t *testing.T) map[string]string {
	t.Helper()
	dir := filepath.Join(root, tutorialApp)
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case !entry.IsDir():
			files[name] = readText(t, filepath.Join(dir, name))
		case name != "." && name != "src":
			return fs.SkipDir // left by somebody who ran the app in place
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// reader types the tutorial's commands into one shell, in their order. Only the ports differ.
type reader struct {
	t      *testing.T
	page   string
	blocks []string // those that are still to be run
	shell  *program
	input  io.Writer
	runs   int
}

func newReader(t *testing.T) *reader {
	t.Helper()
	free := freePortBlock(t)
	ports := strings.NewReplacer("127.0.0.1:77", free, "port: 77", "port: "+free[len(free)-2:], `", 77`, `", `+free[len(free)-2:])
	r := &reader{t: t, page: ports.Replace(readText(t, tutorialPage))}
	for _, block := range codeBlock.FindAllStringSubmatch(r.page, -1) {
		if block[1] == "sh" {
			r.blocks = append(r.blocks, block[2])
		}
	}
	cmd := exec.Command("bash", "-e")
	cmd.Dir = builtClone(t, ports)
	cmd.Env = append(os.Environ(), "npm_config_prefer_offline=true", "npm_config_audit=false", "NO_COLOR=1")
	var err error
	if r.input, err = cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	r.shell = startProgram(t, cmd)
	r.run("trap 'tail -n 8 data/*.log || true; kill -9 0' EXIT") // 0: the process group of this shell
	return r
}

// builtClone returns a folder with the app, and with what "make build npm" leaves in a clone.
func builtClone(t *testing.T, ports *strings.Replacer) string {
	t.Helper()
	clone := filepath.Join(t.TempDir(), "imroute")
	if err := os.MkdirAll(filepath.Join(clone, tutorialApp, "src"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range appFiles(t) {
		writeText(t, filepath.Join(clone, tutorialApp, name), ports.Replace(text))
	}
	if err := os.Symlink(faults.Binary(t), filepath.Join(clone, "imctl")); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"make", "--dry-run", "build", "npm"},
		{"go", "run", "./cli/internal/dist", "-npm", "-version", "1.2.3", "-out", filepath.Join(clone, "dist")},
	} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = root
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, out)
		}
	}
	return clone
}

// runNextBlock runs a block of the page in which one text is replaced. The block must have it.
func (r *reader) runNextBlock(text, replacement string) {
	r.t.Helper()
	if len(r.blocks) == 0 || !strings.Contains(r.blocks[0], text) {
		r.t.Fatalf("the next block of the tutorial lacks %q: %q", text, r.blocks)
	}
	r.run(strings.Replace(r.blocks[0], text, replacement, 1))
	r.blocks = r.blocks[1:]
}

func (r *reader) run(script string) {
	r.t.Helper()
	r.runs++
	done := fmt.Sprintf("[step %d is done]", r.runs)
	if _, err := fmt.Fprintf(r.input, "{\n%s\n} < /dev/null\necho '%s'\n", script, done); err != nil {
		r.t.Fatal(err)
	}
	r.seesInTerminal(done)
}

func (r *reader) seesInTerminal(text string) {
	r.t.Helper()
	wait.For(r.t, "the terminal", func() error {
		select {
		case <-r.shell.exited:
			r.t.Fatal("a command has failed")
		default:
		}
		if !strings.Contains(r.shell.text(), text) {
			return fmt.Errorf("it lacks %q", text)
		}
		return nil
	})
}

// site returns the address of a user's page, as the tutorial gives it, once the server answers.
// The port ends in the given digits.
func (r *reader) site(digits, user string) string {
	r.t.Helper()
	link := regexp.MustCompile(`<(http://[\d.:]+` + digits + `/\?user=)\w+>`).FindStringSubmatch(r.page)
	if link == nil {
		r.t.Fatalf("the tutorial has no link to a port that ends in %s", digits)
	}
	wait.For(r.t, link[1], func() error {
		response, err := http.Get(link[1])
		if err != nil {
			return err
		}
		return response.Body.Close()
	})
	return link[1] + user
}
