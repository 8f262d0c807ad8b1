package api

import (
	"archive/zip"
	"bytes"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

func TestBackupOfEveryReleasesFolder(t *testing.T) {
	samples, _ := filepath.Glob("../../../testdata/formats/*/folder-level*.zip")
	if len(samples) == 0 {
		t.Fatal("no samples")
	}
	for _, sample := range samples {
		t.Run(filepath.Base(sample), func(t *testing.T) {
			backup := backUpSample(t, sample)
			if _, err := CheckBackup(bytes.NewReader(backup)); err != nil {
				t.Fatal(err)
			}
			h, _ := readHead(bytes.NewReader(backup))
			shared := h.Settings.Inherited
			if h.FeatureLevel < raftfsm.TrustFeatureLevel && (shared.Login == wire.Key{} || shared.LoginID == "") {
				t.Error("the shared login key is missing")
			}
			if shared.Admin != (wire.Key{}) {
				t.Error("the shared admin token would outlive its cluster")
			}
		})
	}
}

func backUpSample(t *testing.T, sample string) []byte {
	t.Helper()
	archive, err := zip.OpenReader(sample)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	dir := t.TempDir()
	if err := os.CopyFS(dir, archive); err != nil {
		t.Fatal(err)
	}
	stream, _, err := BackupStopped(t.Context(), filepath.Join(dir, "n1"), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	backup, err := io.ReadAll(stream)
	if err != nil {
		t.Fatal(err)
	}
	return backup
}
