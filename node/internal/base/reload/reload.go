// Package reload reads the files and addresses that a node's flags name, and reads them anew when they
// change.
package reload

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"imroute/node/internal/base/work"
	"imroute/node/textfile"
)

// checkEvery is the time between two looks at the files.
const checkEvery = 5 * time.Second

// Files are the files and addresses of one node. Several goroutines may use them.
type Files struct {
	log *slog.Logger
	now chan struct{} // asks Run to read everything

	mu      sync.Mutex
	all     []*source
	tracked []tracked
}

// source is an address, or one or more files that belong together.
type source struct {
	flags string
	from  []string
	due   func() bool // whether the content may have changed since the last call; for one goroutine
	load  func(ctx context.Context) error
	cert  atomic.Pointer[tls.Certificate] // if it is one

	isAddress bool // a start does not wait for it

	err error // of the last load; guarded by Files.mu
}

// New returns Files without any file. Changes are noticed while Run runs.
func New(log *slog.Logger) *Files { return &Files{log: log, now: make(chan struct{}, 1)} }

// Add calls load, and again after each change of a file. If load fails, it must leave the old
// content in force. flags names the flags that these files belong to, for people.
func (f *Files) Add(flags string, load func() error, paths ...string) error {
	return f.addFiles(&source{flags: flags, from: paths, load: func(context.Context) error { return load() }})
}

func (f *Files) addFiles(s *source) error {
	seen := stat(s.from)
	if err := s.load(context.Background()); err != nil {
		return fmt.Errorf("%s: %w", s.flags, err)
	}
	s.due = func() bool {
		was := seen
		seen = stat(s.from) // before the load, so that a later change is noticed
		return !same(was, seen)
	}
	f.add(s)
	return nil
}

func (f *Files) add(s *source) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all = append(f.all, s)
}

// An address is read every pollEvery. It is asked again after freshFor at the soonest.
const (
	pollEvery = 15 * time.Minute
	freshFor  = 5 * time.Second
	mostBytes = 1 << 20
)

// Follow gives load what an HTTP address serves, soon and then again and again. more asks for that
// at once. It returns false if the last answer is so fresh that another one would bring no news.
func (f *Files) Follow(flag, url string, load func([]byte) error) (more func() bool) {
	var read atomic.Int64 // when the last good answer came
	var asked atomic.Int64
	origin := time.Now().Add(-pollEvery - freshFor) // of both times, which must not follow a clock that is set
	since := func(t *atomic.Int64) time.Duration { return time.Since(origin) - time.Duration(t.Load()) }
	due := func() bool { return since(&asked) >= pollEvery }
	f.add(&source{flags: flag, from: []string{url}, isAddress: true, due: due, load: func(ctx context.Context) error {
		asked.Store(int64(time.Since(origin)))
		b, err := get(ctx, url)
		if err == nil {
			err = load(b)
		}
		if err == nil {
			read.Store(int64(time.Since(origin)))
		}
		return err
	}})
	f.Reload()
	return func() bool {
		if since(&read) < freshFor {
			return false
		}
		if since(&asked) >= freshFor {
			f.Reload()
		}
		return true
	}
}

func get(ctx context.Context, url string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, checkEvery)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, url, http.NoBody)
	if err != nil {
		return nil, err
	}
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		return nil, err
	}
	defer a.Body.Close()
	if a.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answered %s", url, a.Status)
	}
	b, err := io.ReadAll(io.LimitReader(a.Body, mostBytes+1))
	switch {
	case err != nil:
		return nil, err
	case len(b) > mostBytes:
		return nil, fmt.Errorf("%s answered with more than %d bytes", url, mostBytes)
	}
	return textfile.Content(url, b)
}

// Certificate returns the TLS configuration of a server with the certificate in two PEM files.
func (f *Files) Certificate(flags, certFile, keyFile string) (*tls.Config, error) {
	s := &source{flags: flags, from: []string{certFile, keyFile}}
	s.load = func(context.Context) error {
		cert, err := readKeyPair(certFile, keyFile)
		if err != nil {
			return err
		}
		former := s.cert.Swap(&cert)
		// Such a certificate is not refused: it serves proxies and devices that check no name.
		if len(cert.Leaf.DNSNames)+len(cert.Leaf.IPAddresses) == 0 && (former == nil || !former.Leaf.Equal(cert.Leaf)) {
			f.log.Error("the certificate has no name of a host, so browsers and Go clients refuse it", "flags", flags,
				"hint", "issue it with a subject alternative name, such as subjectAltName=DNS:HOST; they ignore the common name")
		}
		return nil
	}
	if err := f.addFiles(s); err != nil {
		return nil, err
	}
	f.Track(flags, func() []*x509.Certificate { return Chain(s.cert.Load()) })
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return s.cert.Load(), nil },
	}, nil
}

func readKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := textfile.Read(certFile, mostBytes)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.Read(keyFile, mostBytes)
	if err != nil {
		return tls.Certificate{}, err
	}
	return parseKeyPair(cert, key)
}

// Reload asks for everything to be read anew. It does not wait for that.
func (f *Files) Reload() {
	work.Wake(f.now)
}

// Run reads files anew until ctx ends.
func (f *Files) Run(ctx context.Context) {
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			f.read(ctx, false)
		case <-f.now:
			f.read(ctx, true)
		}
	}
}

// read reads what has changed or was wrong, or everything.
func (f *Files) read(ctx context.Context, all bool) {
	f.mu.Lock()
	sources := slices.Clone(f.all)
	f.mu.Unlock()
	for _, s := range sources {
		was := s.err // only this goroutine writes it
		due := s.due() || was != nil
		if !all && !due {
			continue
		}
		err := s.load(ctx)
		f.mu.Lock()
		s.err = err
		f.mu.Unlock()
		switch {
		case ctx.Err() != nil:
		case err == nil && due: // strangers can ask for everything as often as they like
			f.log.Info("read anew", "flags", s.flags, "from", s.from)
		case err == nil:
		case was == nil || was.Error() != err.Error():
			f.log.Error("a file or address is wrong: its old content stays in force", "flags", s.flags, "err", err)
		}
	}
}

// Problems lists the files that are wrong, and the certificates that have ended.
func (f *Files) Problems() (out []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.all {
		if s.err != nil {
			out = append(out, fmt.Sprintf("%s is wrong, and its old content stays in force until you fix it: %v", s.flags, s.err))
		}
		if c := s.cert.Load(); c != nil && time.Now().After(c.Leaf.NotAfter) {
			out = append(out, fmt.Sprintf("the certificate of %s expired on %s: replace the files, and the node reads them by itself",
				s.flags, c.Leaf.NotAfter.Format(time.DateOnly)))
		}
	}
	return out
}

// Err returns why a start would fail to read the files, as of their last reading, or nil.
func (f *Files) Err() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.all {
		if s.err != nil && !s.isAddress {
			return fmt.Errorf("%s is wrong: %w", s.flags, s.err)
		}
	}
	return nil
}

func stat(paths []string) []os.FileInfo {
	out := make([]os.FileInfo, len(paths))
	for i, path := range paths {
		out[i], _ = os.Stat(path) // load reports the error
	}
	return out
}

func same(a, b []os.FileInfo) bool {
	for i := range a {
		if a[i] == nil || b[i] == nil || !os.SameFile(a[i], b[i]) || a[i].Size() != b[i].Size() || !a[i].ModTime().Equal(b[i].ModTime()) {
			return false
		}
	}
	return true
}
