package upgradetest

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"imroute/node"
	"imroute/node/admin"
	"imroute/raftfsm"
	"imroute/testdata/kit/pgrig"
)

const formats = "../../../../../testdata/formats/"

// sample is a copy of frozen data folders, with what their release reported about them. The scripts in
// testdata/formats wrote both.
type sample struct {
	Level  uint32
	Status admin.ClusterStatus
	Nodes  []admin.Node
	Routes []admin.RouteRow
	Tokens []admin.JoinTokenInfo
	Keys   []admin.APIKeyInfo
	Bans   []admin.Ban
	Pages  []admin.MessagePage

	t   *testing.T
	dir string
}

// lastFrozenLevel is the feature level of the last release.
const lastFrozenLevel = 17

// eachSample runs a test for the sample of each feature level.
func eachSample(t *testing.T, test func(*testing.T, *sample)) {
	for level := raftfsm.BaseFeatureLevel; level <= lastFrozenLevel; level++ {
		t.Run(fmt.Sprint("level", level), func(t *testing.T) {
			t.Parallel()
			test(t, thaw(t, level))
		})
	}
}

func thaw(t *testing.T, level uint32) *sample {
	t.Helper()
	files, _ := filepath.Glob(fmt.Sprintf("%s*/folder-level%d.zip", formats, level)) // the pattern is valid
	if len(files) != 1 {
		t.Fatalf("the samples of level %d: %q", level, files)
	}
	s := unzip(t, files[0])
	s.readAnswers(strings.TrimSuffix(files[0], ".zip") + ".json")
	return s
}

func (s *sample) readAnswers(file string) {
	s.t.Helper()
	reported, err := os.ReadFile(file)
	check(s.t, err)
	check(s.t, json.Unmarshal(reported, s))
}

// unzip returns a sample that has only its files.
func unzip(t *testing.T, file string) *sample {
	t.Helper()
	s := &sample{t: t, dir: t.TempDir()}
	archive, err := zip.OpenReader(file)
	check(t, err)
	defer archive.Close()
	check(t, os.CopyFS(s.dir, archive))
	return s
}

// databaseWith returns the URL of a new database that has a dump's tables.
func databaseWith(t *testing.T, file string) string {
	t.Helper()
	url := pgrig.Start(t).URL("imroute")
	dump, err := os.ReadFile(file)
	check(t, err)
	conn, err := pgx.Connect(t.Context(), url)
	check(t, err)
	_, err = conn.Exec(t.Context(), string(dump))
	check(t, errors.Join(err, conn.Close(t.Context())))
	return url
}

// startRestored founds a cluster in development mode, and restores a backup into it.
func startRestored(t *testing.T, cfg node.Config, file string) *running {
	t.Helper()
	backup, err := os.ReadFile(file)
	check(t, err)
	cfg.Bootstrap = true
	r := start(t, cfg)
	check(t, r.as("").Restore(t.Context(), bytes.NewReader(backup), int64(len(backup)), false))
	return r
}

func (s *sample) data() string { return filepath.Join(s.dir, "n1") }

func (s *sample) read(name string) string {
	s.t.Helper()
	b, err := os.ReadFile(filepath.Join(s.dir, name))
	check(s.t, err)
	return strings.TrimSpace(string(b))
}

func same[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

// sameSet compares two lists by their JSON, in any order.
func sameSet[T any](t *testing.T, what string, got, want []T) {
	t.Helper()
	count := func(list []T) map[string]int {
		set := map[string]int{}
		for _, v := range list {
			b, err := json.Marshal(v)
			check(t, err)
			set[string(b)]++
		}
		return set
	}
	same(t, what, count(got), count(want))
}
