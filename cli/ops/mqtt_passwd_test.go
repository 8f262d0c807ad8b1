package ops

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"imroute/node/passwd"
)

func runPasswd(t *testing.T, input string, args ...string) (code int, said string) {
	w := newWorld(t)
	w.In = input
	code, out, errs := w.Run(append([]string{"mqtt", "passwd", "--timeout", "3m"}, args...)...)
	return code, out + errs
}

func usersOf(t *testing.T, file string) map[string]passwd.Hash {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	users, err := passwd.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return users
}

func TestPasswd(t *testing.T) {
	file := filepath.Join(t.TempDir(), "passwords")
	for _, step := range []struct {
		input string
		args  []string
		code  int
		said  string
	}{
		{"one", []string{file, "ann"}, 3, "--create"},
		{"one\n", []string{"-c", file, "ann"}, 0, "added the user ann"},
		{"one", []string{"-c", file, "bob"}, 1, "is not empty"},
		{"one", []string{file, "hall 2/*"}, 0, "added"},
		{"\uFEFF two \r\n", []string{file, "ann"}, 0, "changed"},
		{"", []string{file, "ann"}, 1, "empty"},
		{"a\nb\n", []string{file, "ann"}, 1, "one line"},
		{"one", []string{file, "a:b"}, 1, "colon"},
		{"one", []string{file, "ann", "-H", "md5"}, 1, "no kind of hash"},
		{"", []string{file, "ann", "sesame"}, 1, "standard input"},
		{"", []string{file}, 1, "USER is missing"},
		{"", []string{"-D", file, "hall 2/*"}, 0, "deleted"},
		{"", []string{"-D", file, "hall 2/*"}, 3, "has no user"},
	} {
		code, said := runPasswd(t, step.input, step.args...)
		if code != step.code || !strings.Contains(said, step.said) || strings.Contains(said, "sesame") {
			t.Errorf("%v: exit code %d, %s", step.args, code, said)
		}
	}
	if users := usersOf(t, file); len(users) != 1 || !users["ann"].Matches(" two ") {
		t.Errorf("the file has %v", users)
	}
	if left, _ := filepath.Glob(file + "?*"); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
}

func TestPasswdKeepsTheBytesOfAPassword(t *testing.T) {
	for input, want := range map[string]string{"gr\xfc\xdfe\n": "gr\xfc\xdfe", "\xff\xfe\xfc\x00\r\x00\n\x00": "ü"} {
		file := filepath.Join(t.TempDir(), "passwords")
		if code, said := runPasswd(t, input, "-c", file, "ann"); code != 0 || !usersOf(t, file)["ann"].Matches(want) {
			t.Errorf("%q: exit code %d, %s", input, code, said)
		}
	}
}

func TestPasswdKeepsTheFile(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs links and permissions")
	}
	file, link := filepath.Join(t.TempDir(), "passwords"), filepath.Join(t.TempDir(), "link")
	const plain = "# devices\r\nann:one\r\n"
	for _, err := range []error{os.WriteFile(file, []byte(plain), 0o600), os.Chmod(file, 0o660), os.Symlink(file, link)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	code, said := runPasswd(t, "two", link, "bob")
	if text, _ := os.ReadFile(file); code != 1 || !strings.Contains(said, "line 2") || string(text) != plain {
		t.Errorf("a faulty file: exit code %d, %s%s", code, said, text)
	}
	if code, said := runPasswd(t, "", "-U", link); code != 0 {
		t.Fatal(said)
	}
	const editors = 8
	var editing sync.WaitGroup
	for i := range editors {
		editing.Go(func() {
			if code, said := runPasswd(t, "two", link, fmt.Sprint("user", i), "-H", "sha512"); code != 0 {
				t.Error(said)
			}
		})
	}
	editing.Wait()
	text, _ := os.ReadFile(file)
	if users := usersOf(t, file); len(users) != 1+editors || !users["ann"].Matches("one") ||
		!strings.HasPrefix(string(text), "# devices\r\n") {
		t.Errorf("the file has\n%s", text)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o660 {
		t.Errorf("the file is %v, %v", info, err)
	}
}
