package backups

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"filippo.io/age"

	"imroute/mesh/wire"
)

// provider is an S3 server in memory, with the bucket "acme".
type provider struct {
	*httptest.Server

	mu        sync.Mutex
	objects   map[string][]byte
	uploads   map[string][]byte
	requests  []*http.Request
	cuts      []int // after how many bytes the next downloads break
	noRanges  bool
	afterCuts func() // may be nil
}

func newProvider(t *testing.T) *provider {
	p := &provider{objects: map[string][]byte{}, uploads: map[string][]byte{}}
	p.Server = httptest.NewTLSServer(p)
	t.Cleanup(p.Close)
	return p
}

func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests = append(p.requests, r)
	key, query := strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, "/acme"), "/"), r.URL.Query()
	switch {
	case key == "":
		fmt.Fprint(w, "<ListBucketResult>")
		for name, content := range p.objects {
			if strings.HasPrefix(name, query.Get("prefix")) {
				fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", name, len(content))
			}
		}
		fmt.Fprint(w, "</ListBucketResult>")
	case query.Has("uploads"):
		p.uploads[key] = nil
		fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>")
	case r.Method == http.MethodPut:
		p.uploads[key] = append(p.uploads[key], body...)
	case r.Method == http.MethodPost:
		p.objects[key] = p.uploads[key]
		fmt.Fprint(w, "<CompleteMultipartUploadResult><Bucket>acme</Bucket></CompleteMultipartUploadResult>")
	case r.Method == http.MethodDelete:
		delete(p.objects, key)
		w.WriteHeader(http.StatusNoContent)
	case p.objects[key] == nil:
		w.WriteHeader(http.StatusNotFound)
	default:
		p.send(w, r, p.objects[key])
	}
}

func (p *provider) send(w http.ResponseWriter, r *http.Request, content []byte) {
	if p.noRanges {
		r.Header.Del("Range")
	}
	whole := httptest.NewRecorder()
	whole.Header().Set("ETag", fmt.Sprintf(`"%x"`, md5.Sum(content)))
	http.ServeContent(whole, r, "", monday, bytes.NewReader(content))
	maps.Copy(w.Header(), whole.Header())
	w.WriteHeader(whole.Code)
	if len(p.cuts) > 0 {
		whole.Body.Truncate(p.cuts[0])
		if p.cuts = p.cuts[1:]; len(p.cuts) == 0 && p.afterCuts != nil {
			p.afterCuts()
		}
	}
	_, _ = w.Write(whole.Body.Bytes()) // the server closes a connection that got less than its length
}

func (p *provider) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

// options has explicit credentials, and trusts the provider's certificate.
func (p *provider) options(t *testing.T) Options {
	env := map[string]string{"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_REGION": "eu-central-1"}
	env["AWS_CA_BUNDLE"] = filepath.Join(t.TempDir(), "ca.pem")
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.Certificate().Raw})
	expect(t, os.WriteFile(env["AWS_CA_BUNDLE"], certificate, 0o600), "")
	return Options{Endpoint: p.URL, Env: func(name string) string { return env[name] }}
}

// open returns a bucket whose connections all lead to the provider on loopback, whatever the endpoint is called.
func (p *provider) open(t *testing.T, o Options) *bucket {
	b := must(Open("s3://acme/chat", o)).(*bucket)
	t.Cleanup(b.Close)
	b.transport.Proxy, b.transport.TLSClientConfig.ServerName = nil, "127.0.0.1"
	b.transport.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, p.Listener.Addr().String())
	}
	return b
}

func TestRequestsGoToTheGivenHost(t *testing.T) {
	const private = "bucket.vpce-1a2b.s3.eu-central-1.vpce.amazonaws.com"
	for _, c := range []struct{ endpoint, addressing, host string }{
		{"storage.googleapis.com", "", "acme.storage.googleapis.com"},
		{"storage.googleapis.com", "path", "storage.googleapis.com"},
		{"storage.example", "auto", "storage.example"},
		{"storage.example", "host", "acme.storage.example"},
		{"s3.eu-central-1.amazonaws.com", "", "acme.s3.eu-central-1.amazonaws.com"},
		{"s3.eu-central-1.amazonaws.com:8443", "path", "s3.eu-central-1.amazonaws.com:8443"},
		{"s3.dualstack.eu-central-1.amazonaws.com", "", "acme.s3.dualstack.eu-central-1.amazonaws.com"},
		{private, "", "acme." + private},
	} {
		p := newProvider(t)
		o := p.options(t)
		o.Endpoint, o.Addressing = c.endpoint, c.addressing
		expect(t, save(t, &Archive{Place: p.open(t, o)}, ours, 0, sample()), "")
		p.change(func() {
			if i := slices.IndexFunc(p.requests, func(r *http.Request) bool { return r.Host != c.host }); i >= 0 {
				t.Errorf("%+v: a request names %s", c, p.requests[i].Host)
			}
		})
	}
}

func TestServerIsAskedToEncrypt(t *testing.T) {
	for encryption, want := range map[string]string{"": " ", "AES256": "AES256 ", "aws:kms": "aws:kms ", "aws:kms:arn:x/1": "aws:kms arn:x/1"} {
		p := newProvider(t)
		o := p.options(t)
		o.Encryption = encryption
		expect(t, p.open(t, o).Put(t.Context(), "file", strings.NewReader("x"), 1), "")
		p.change(func() {
			const header = "X-Amz-Server-Side-Encryption"
			if h := p.requests[0].Header; h.Get(header)+" "+h.Get(header+"-Aws-Kms-Key-Id") != want {
				t.Errorf("%s: the upload begins with %v", encryption, h)
			}
		})
	}
}

func TestBadOptionsOfS3(t *testing.T) {
	for want, change := range map[string]func(*Options){
		"want auto, path or host": func(o *Options) { o.Addressing = "virtual" },
		"not an IP address":       func(o *Options) { o.Addressing = "host" },
		"must be AES256":          func(o *Options) { o.Encryption = "aws:kms:" },
	} {
		o := newProvider(t).options(t)
		change(&o)
		_, err := Open("s3://acme", o)
		expect(t, err, want)
	}
}

func TestBrokenDownload(t *testing.T) {
	hopeless := slices.Concat([]int{100}, make([]int, maxBreaks))
	for name, c := range map[string]struct {
		cuts               []int
		noRanges, replaced bool
		want               string
	}{
		"is continued":   {cuts: []int{0, 1, 100, 100, 100, 100, 100, 100}},
		"without ranges": {cuts: []int{300, 100}, noRanges: true},
		"gives up":       {cuts: hopeless, want: "broke off after 100 bytes"},
		"was replaced":   {cuts: []int{100}, replaced: true, want: "was replaced"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newProvider(t)
			p.objects["chat/file"], p.cuts, p.noRanges = sample(), c.cuts, c.noRanges
			if c.replaced {
				p.afterCuts = func() { p.objects["chat/file"] = flipped(sample(), 50) }
			}
			content, _, err := p.open(t, p.options(t)).Get(t.Context(), "file")
			expect(t, err, "")
			defer content.Close()
			_, err = Check(content, nil)
			if expect(t, err, c.want); strings.Contains(fmt.Sprint(err), "damaged") {
				t.Errorf("a whole backup counts as damaged: %v", err)
			}
		})
	}
	t.Run("deletes nothing", func(t *testing.T) {
		t.Parallel()
		p := newProvider(t)
		p.cuts = hopeless
		b := p.open(t, p.options(t))
		expect(t, save(t, &Archive{Place: b}, ours, 0, sample()), "cannot be read back")
		expectFiles(t, b, nameOf(ours, monday, false))
	})
}

// TestFailingCredentialsSendNoRequest names its own files, and a server on loopback, for which no role is asked.
func TestFailingCredentialsSendNoRequest(t *testing.T) {
	file, p := filepath.Join(t.TempDir(), "credentials"), newProvider(t)
	profiles := "[good]\naws_access_key_id=key\naws_secret_access_key=secret\n[half]\naws_access_key_id=key\n[empty]\n"
	expect(t, os.WriteFile(file, []byte(profiles), 0o600), "")
	o := p.options(t)
	for name, value := range map[string]string{
		"AWS_SHARED_CREDENTIALS_FILE": file, "AWS_CONFIG_FILE": file, "AWS_EC2_METADATA_DISABLED": "true",
		"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_REGION": "eu-central-1", "AWS_CA_BUNDLE": o.Env("AWS_CA_BUNDLE"),
	} {
		t.Setenv(name, value)
	}
	o.Env = os.Getenv
	const failure = "cannot get the credentials"
	for profile, want := range map[string]string{"good": "", "half": failure, "empty": failure, "missing": failure} {
		t.Setenv("AWS_PROFILE", profile)
		_, err := List(t.Context(), p.open(t, o), "")
		expect(t, err, want)
	}
	p.change(func() {
		if len(p.requests) != 1 || p.requests[0].Header.Get("Authorization") == "" {
			t.Errorf("%d requests, want one that is signed", len(p.requests))
		}
	})
}

func TestSourceChoosesTheNewestWholeBackup(t *testing.T) {
	//lint:ignore SA1019 every version of the age tool reads X25519 keys
	key, whole := must(age.GenerateX25519Identity()), sample()
	identity := filepath.Join(t.TempDir(), "key")
	expect(t, os.WriteFile(identity, []byte(key.String()), 0o600), "")
	var encrypted bytes.Buffer
	must(encrypt(&encrypted, bytes.NewReader(whole), []age.Recipient{key.Recipient()}))
	p := newProvider(t)
	add := func(cluster string, hour time.Duration, content []byte) string {
		name := "chat/" + nameOf(cluster, monday.Add(hour*time.Hour), false)
		p.change(func() { p.objects[name] = content })
		return "s3://acme/" + name
	}
	restores := func(from, identity string, want []byte, failure string) {
		t.Helper()
		backup, err := Source{From: from, Identity: identity, Options: p.options(t)}.Open(t.Context(), slog.New(slog.DiscardHandler))
		if expect(t, err, failure); err == nil {
			defer backup.Close()
			if !bytes.Equal(must(io.ReadAll(backup)), want) {
				t.Errorf("%s gives another backup", from)
			}
		}
	}
	const place = "s3://acme/chat"
	restores(place, "", nil, "has no automatic backups")
	restores(filepath.Join(t.TempDir(), "missing"), "", nil, "missing")
	damaged := add(ours, 3, flipped(whole, len(whole)-100))
	restores(place, "", nil, "none of the 1 backups")
	restores(damaged, "", nil, "damaged")

	empty, lacking := headOnly(map[int]any{1: 1, 3: 12}), headOnly(map[int]any{1: 1, 3: 12, 4: map[int]any{4: []int{1}}, 10: []any{map[int]any{}}})
	older := add(ours, 1, must(os.ReadFile("../../../testdata/formats/3/conversations/backup")))
	add(ours, 2, encrypted.Bytes())
	add(ours, 4, lacking)
	restores(place, identity, whole, "")
	restores(place, "", nil, "--restore-identity")
	restores(older, "", must(os.ReadFile("../../../testdata/formats/3/conversations/backup")), "")

	add(theirs, 5, empty) // a rehearsal
	restores(place, identity, nil, "2 clusters, so name one backup, or one of these: "+place+"/imroute-"+theirs)
	restores(place+"/imroute-"+ours, identity, whole, "")
	restores(place+"/imroute-"+theirs, "", empty, "")

	archive := &Archive{Place: must(Open(place, p.options(t)))}
	defer archive.Place.Close()
	expect(t, archive.MarkFork(t.Context(), ours), "")
	restores(place+"/imroute-"+ours, identity, nil, "copied or recovered")
	restores(place+"/"+nameOf(ours, monday.Add(2*time.Hour), false), identity, whole, "")
	if d := must(Check(bytes.NewReader(lacking), nil)); !strings.Contains(d.Lack(), "mistaken --store") {
		t.Errorf("a backup without its messages is described as %+v", d)
	}
}

// headOnly returns a backup without conversations that has these fields in its head.
func headOnly(fields map[int]any) []byte {
	head := must(wire.Marshal(fields))
	b := binary.BigEndian.AppendUint32([]byte("imrtbkup\x00\x01"), uint32(len(head)))
	return append(binary.BigEndian.AppendUint32(b, crc32.Checksum(head, crc32.MakeTable(crc32.Castagnoli))), head...)
}
