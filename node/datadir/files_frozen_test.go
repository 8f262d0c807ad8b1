package datadir

import (
	"os"
	"reflect"
	"testing"
)

func TestFrozenCopies(t *testing.T) {
	path := t.TempDir()
	succeed(t, os.CopyFS(path, os.DirFS("../../testdata/formats/8/copies")))
	d := mustOpen(t, path)
	restored := d.Repair(func(Secret, []byte) bool { return false })
	key, err := d.Secret(NodeKey)
	if len(restored) != 3 || d.ID() != 7 || d.LastBoot() != 3 || string(key) != "key\n" {
		t.Errorf("restored %v: node %v, boot %d, key %q: %v", restored, d.ID(), d.LastBoot(), key, err)
	}
}

func TestFrozenOptionalFiles(t *testing.T) {
	d := mustOpen(t, t.TempDir())
	if err := os.CopyFS(d.Path(), os.DirFS("../../testdata/formats/7/folder")); err != nil {
		t.Fatal(err)
	}
	want := []Member{{ID: 7, Name: "n1", Mesh: "n1.example.com:7900", Seen: "192.0.2.1:7900"}}
	if got, err := d.Members(); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("the members are %+v: %v", got, err)
	}
	for file, text := range map[Secret]string{
		SeenCluster: "shop\n192.0.2.1:7900\n", Founded: "1800000000\n", Left: want[0].ID.String() + "\n",
	} {
		if got, err := d.Secret(file); err != nil || string(got) != text {
			t.Errorf("%s has %q: %v", file, got, err)
		}
	}
}
