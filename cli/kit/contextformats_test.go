package kit

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The context files of earlier releases are read without loss: they are written again as they were.
func TestFrozenContexts(t *testing.T) {
	for _, name := range []string{
		"1/folder-level3.zip", "2/folder-level7.zip", "3/folder-level9.zip", "4/folder-level11.zip",
		"5/folder-level12.zip", "6/folder-level13.zip", "7/folder-level14.zip", "8/folder-level15.zip",
		"9/folder-level16.zip", "10/folder-level17.zip",
	} {
		archive, err := zip.OpenReader("../../testdata/formats/" + name)
		if err != nil {
			t.Fatal(err)
		}
		frozen, err := fs.ReadFile(archive, "context.json")
		_ = archive.Close()
		if err != nil {
			t.Fatal(err)
		}
		f, err := parseContextFile(frozen)
		if err != nil || f.Find(f.Current) != 0 {
			t.Fatalf("%s: %+v, %v", name, f, err)
		}
		again, err := json.MarshalIndent(f, "", "  ")
		if err != nil || !bytes.Equal(again, bytes.TrimSpace(frozen)) {
			t.Errorf("%s: %v\n got %s\nwant %s", name, err, again, frozen)
		}
	}
}

func TestNewerContext(t *testing.T) {
	path := filepath.Join(t.TempDir(), "context.json")
	if err := os.WriteFile(path, []byte(`{"version":2,"contexts":{"of":"another type"}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := ReadContextFile(path)
	if err == nil || !strings.Contains(err.Error(), "written by a newer imroute: start that version") {
		t.Errorf("got %v", err)
	}
}
