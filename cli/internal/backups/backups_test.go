package backups

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"filippo.io/age"
	"github.com/minio/minio-go/v7"

	"imroute/cli/internal/s3test"
)

const ours, theirs = "00000000000000aa", "00000000000000bb"

var monday = time.Date(2026, 1, 5, 3, 0, 0, 0, time.UTC)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func sample() []byte { return must(os.ReadFile("../../../testdata/formats/4/conversations/backup")) }

func flipped(b []byte, at int) []byte {
	b = bytes.Clone(b)
	b[at] ^= 1
	return b
}

// expect wants an error with this text, or none for "".
func expect(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || !strings.Contains(fmt.Sprint(err), text) {
		t.Fatalf("got the error %v, want %q", err, text)
	}
}

func save(t *testing.T, a *Archive, cluster string, day int, backup []byte) error {
	return a.Save(t.Context(), cluster, monday.AddDate(0, 0, day), bytes.NewReader(backup), int64(len(backup)))
}

func expectFiles(t *testing.T, p Place, want ...string) {
	t.Helper()
	if got := slices.Sorted(maps.Keys(must(p.sizes(t.Context(), "")))); !slices.Equal(got, want) {
		t.Fatalf("the place has %q, want %q", got, want)
	}
}

// rotting stores other bytes than it is given.
type rotting struct{ Place }

func (r rotting) Put(ctx context.Context, name string, content io.Reader, size int64) error {
	return r.Place.Put(ctx, name, bytes.NewReader(flipped(must(io.ReadAll(content)), 500)), size)
}

func failuresCostNoBackup(t *testing.T, p Place) {
	//lint:ignore SA1019 every version of the age tool reads X25519 keys
	key, whole := must(age.GenerateX25519Identity()), sample()
	a := &Archive{Place: p, Recipients: []age.Recipient{key.Recipient()}}
	first, other := nameOf(ours, monday, true), nameOf(theirs, monday, true)
	expect(t, save(t, a, ours, 0, whole), "")
	expect(t, save(t, a, theirs, 0, whole), "")

	expect(t, save(t, a, ours, 1, whole[:len(whole)-1]), "incomplete")
	expect(t, save(t, a, ours, 2, flipped(whole, len(whole)-100)), "damaged")
	expect(t, save(t, &Archive{Place: rotting{p}}, ours, 3, whole), "differs from what was written")
	cut := io.MultiReader(bytes.NewReader(make([]byte, minPart+1)), iotest.ErrReader(io.ErrUnexpectedEOF))
	expect(t, p.Put(t.Context(), first, cut, -1), "unexpected EOF")
	expectFiles(t, p, first, other)

	content, _, err := p.Get(t.Context(), first)
	expect(t, err, "")
	defer content.Close()
	if !bytes.Equal(must(io.ReadAll(must(age.Decrypt(content, key)))), whole) {
		t.Fatal("the first backup has changed")
	}
	if got := must(a.List(t.Context(), ours)); len(got) != 1 || !got[0].Equal(monday) {
		t.Fatalf("our backups are from %v", got)
	}
	expect(t, (&Archive{Place: p}).Remove(t.Context(), ours, monday), "")
	expectFiles(t, p, other)
}

func TestFolder(t *testing.T) {
	folder := Folder{Dir: t.TempDir()}
	expect(t, os.WriteFile(folder.Path(nameOf(ours, monday, false)+".123"+partSuffix), nil, 0o600), "")
	failuresCostNoBackup(t, folder)
}

func TestFolderLeavesSpaceForTheNode(t *testing.T) {
	folder := Folder{Dir: t.TempDir(), Data: t.TempDir()}
	expect(t, folder.Put(t.Context(), "huge", strings.NewReader(""), 1<<60), "must remain for the data folder")
	expectFiles(t, folder)
}

func TestFullFolder(t *testing.T) {
	folder, whole := Folder{Dir: t.TempDir()}, sample()
	size := fmt.Sprint("size=", len(whole))
	if exec.Command("mount", "-t", "tmpfs", "-o", size, "tmpfs", folder.Dir).Run() != nil {
		t.Skip("mounting a small disk needs root on Linux")
	}
	t.Cleanup(func() { _ = exec.Command("umount", "-l", folder.Dir).Run() })
	a := &Archive{Place: folder}
	expect(t, save(t, a, ours, 0, whole), "")
	expect(t, save(t, a, ours, 1, whole), "no space left")
	expectFiles(t, folder, nameOf(ours, monday, false))
}

func TestS3(t *testing.T) {
	server := s3test.Start(t)
	open := func(prefix string, changes map[string]string) Place {
		env := maps.Clone(server)
		maps.Copy(env, changes)
		p := must(Open("s3://"+s3test.Bucket+prefix, Options{Env: func(name string) string { return env[name] }}))
		t.Cleanup(p.Close)
		return p
	}
	t.Run("failures", func(t *testing.T) { failuresCostNoBackup(t, open("/my chat/", nil)) })
	t.Run("several parts", func(t *testing.T) {
		p, large := open("/large", nil), bytes.Repeat([]byte("abc"), minPart/2)
		expect(t, p.Put(t.Context(), "file", bytes.NewReader(large), -1), "")
		content, _, err := p.Get(t.Context(), "file")
		expect(t, err, "")
		defer content.Close()
		if !bytes.Equal(must(io.ReadAll(content)), large) {
			t.Error("the object differs")
		}
	})
	t.Run("wrong secret", func(t *testing.T) {
		a := &Archive{Place: open("", map[string]string{"AWS_SECRET_ACCESS_KEY": "wrong"})}
		expect(t, save(t, a, ours, 0, sample()), "check AWS_SECRET_ACCESS_KEY")
	})
	t.Run("cut upload", func(t *testing.T) {
		sound := &Archive{Place: open("/cut", nil)}
		cut := &Archive{Place: open("/cut", map[string]string{"AWS_ENDPOINT_URL": cutter(t, server["AWS_ENDPOINT_URL"])})}
		unfinished := func() int {
			core := minio.Core{Client: sound.Place.(*bucket).client}
			return len(must(core.ListMultipartUploads(t.Context(), s3test.Bucket, "cut/", "", "", "", 10)).Uploads)
		}
		expect(t, save(t, sound, ours, 0, sample()), "")
		expect(t, save(t, cut, ours, 1, sample()), "s3://acme-backups/cut/imroute-")
		expectFiles(t, sound.Place, nameOf(ours, monday, false))
		before := unfinished()
		expect(t, save(t, sound, ours, 2, sample()), "")
		if after := unfinished(); before == 0 || after != 0 {
			t.Errorf("%d unfinished uploads, and %d after the next backup", before, after)
		}
	})
}

// cutter returns a proxy that breaks each upload, and does not let the client clean up.
func cutter(t *testing.T, endpoint string) string {
	forward := httputil.NewSingleHostReverseProxy(must(url.Parse(endpoint)))
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Method {
		case http.MethodPut:
			panic(http.ErrAbortHandler)
		case http.MethodDelete:
			w.WriteHeader(http.StatusForbidden)
		default:
			forward.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

func TestCheckReadsBackupsOfAllReleases(t *testing.T) {
	files := must(filepath.Glob("../../../testdata/formats/*/*/backup"))
	if len(files) == 0 {
		t.Fatal("no samples")
	}
	for _, file := range files {
		if d, err := Check(bytes.NewReader(must(os.ReadFile(file))), nil); err != nil || d.StoreBytes == 0 {
			t.Errorf("%s: %+v, %v", file, d, err)
		}
	}
}

func TestCheckNamesTheFault(t *testing.T) {
	//lint:ignore SA1019 every version of the age tool reads X25519 keys
	key, plain := must(age.GenerateX25519Identity()), sample()
	var encrypted bytes.Buffer
	must(encrypt(&encrypted, bytes.NewReader(plain), []age.Recipient{key.Recipient()}))
	check := func(file []byte, keys ...age.Identity) error {
		_, err := Check(bytes.NewReader(file), keys)
		return err
	}
	for _, file := range [][]byte{plain, encrypted.Bytes()} {
		expect(t, check(file, key), "")
		expect(t, check(file[:len(file)-1], key), "incomplete")
		expect(t, check(file[:30], key), "incomplete")
		expect(t, check(flipped(file, len(file)/2), key), "damaged")
		expect(t, check(append(file, 0), key), "damaged")
	}
	expect(t, check(nil), "this is no backup")
	expect(t, check(encrypted.Bytes()), "--identity")
	//lint:ignore SA1019 every version of the age tool reads X25519 keys
	expect(t, check(encrypted.Bytes(), must(age.GenerateX25519Identity())), "wrong key")
}

func TestBackupOfANewerReleasePasses(t *testing.T) {
	newer := flipped(sample(), 8)
	var got bytes.Buffer
	if _, err := encrypt(&got, bytes.NewReader(newer), nil); err != nil || !bytes.Equal(got.Bytes(), newer) {
		t.Errorf("%d of %d bytes, %v", got.Len(), len(newer), err)
	}
}

func TestKeysAsPeopleSaveThem(t *testing.T) {
	//lint:ignore SA1019 every version of the age tool reads X25519 keys
	key := must(age.GenerateX25519Identity())
	file := func(key any) string {
		path := filepath.Join(t.TempDir(), "key")
		expect(t, os.WriteFile(path, fmt.Appendf(nil, "\uFEFF# mine\r\n %s \r\n\r\n", key), 0o600), "")
		return path
	}
	public := must(Recipients([]string{key.Recipient().String(), file(key.Recipient())}))
	if private := must(Identities(file(key))); len(public) != 2 || len(private) != 1 {
		t.Errorf("%d public and %d private keys", len(public), len(private))
	}
	_, asValue := Recipients([]string{key.String()})
	_, asFile := Recipients([]string{file(key)})
	_, asPath := Identities(key.String())
	_, inURL := Open("s3://me:"+key.String()+"@bucket/x", Options{})
	for i, err := range []error{asValue, asFile, asPath, inURL} {
		if err == nil || strings.Contains(err.Error(), key.String()) {
			t.Errorf("misplaced secret %d: %v", i, err)
		}
	}
}

func TestMistypedBucketIsNoFolder(t *testing.T) {
	for _, place := range []string{"s3//acme", "s3:/acme", "S3:acme", "s3;//acme", "gs://acme"} {
		_, err := Open(place, Options{})
		expect(t, err, "want a folder or s3://")
	}
	_, err := Open("s3/acme", Options{})
	expect(t, err, "")
}

func TestFlagsAreChecked(t *testing.T) {
	for want, flags := range map[string]Flags{
		"at least 1m":            {To: "b", Every: 59 * time.Second, Keep: 1},
		"--backup-keep is 0":     {To: "b", Every: time.Minute},
		"--backup-to is missing": {Every: time.Hour, Keep: defaultKeep},
		"needs --backup-to s3":   {To: "b", Every: time.Minute, Keep: 1, Endpoint: "http://127.0.0.1:1"},
	} {
		expect(t, flags.Check(), want)
	}
}

func TestLibraryLinksNeitherS3NorAge(t *testing.T) {
	deps := string(must(exec.Command("go", "list", "-deps", "imroute/node", "imroute/node/local").Output()))
	if strings.Contains(deps, "minio-go") || strings.Contains(deps, "filippo.io/age") {
		t.Error("package node depends on the S3 client or on age")
	}
}

func FuzzCheck(f *testing.F) {
	f.Add(sample())
	f.Fuzz(func(t *testing.T, file []byte) {
		if _, err := Check(bytes.NewReader(file), nil); err != nil {
			return
		}
		if _, err := Check(bytes.NewReader(file[:len(file)-1]), nil); err == nil {
			t.Error("a cut backup looks whole")
		}
	})
}

func FuzzNames(f *testing.F) {
	f.Add(nameOf(ours, monday, true))
	f.Add("bucket//a/b/")
	f.Fuzz(func(t *testing.T, text string) {
		if e, ok := parseName(text); ok && nameOf(e.Cluster, e.Made, e.Encrypted) != text {
			t.Errorf("read as %+v", e)
		}
		if _, prefix, _ := parseS3(s3Scheme + text); prefix != "" && (prefix[0] == '/' || !strings.HasSuffix(prefix, "/")) {
			t.Errorf("the prefix is %q", prefix)
		}
	})
}
