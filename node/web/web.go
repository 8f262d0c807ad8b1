package web

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"encoding/json"
	"io/fs"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"imroute/node/auth"
)

// Paths of the client module and its types. The number is the client protocol's version.
const (
	PathModule = "/v1/imroute.js"
	PathTypes  = "/v1/imroute.d.ts"
)

//go:embed imroute.js imroute.d.ts shared.css demo console
var files embed.FS

// Node is one node in the list of the chat page.
type Node struct {
	Name string `json:"name"`
	Addr string `json:"addr"` // host:port of the WebSocket listener; empty if there is none
	Up   bool   `json:"up"`
	Here bool   `json:"here"` // this node
}

// Config configures Handler.
type Config struct {
	// Demo serves the chat page at "/" and the files below "/demo/", for loopback hosts only.
	// Development mode checks no login. So a page must not have a foreign host name as its origin,
	// even if the name points to this machine.
	Demo bool
	// Nodes returns the nodes for the chat page. Several goroutines call it. Required with Demo.
	Nodes func() []Node
	// TLS says that WebSocket connections are encrypted.
	TLS bool
}

// Handler answers GET and HEAD for the paths of this package, and 404 for others.
func Handler(cfg Config) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET "+PathModule, public(static("text/javascript; charset=utf-8", "imroute.js")))
	mux.Handle("GET "+PathTypes, public(static("text/plain; charset=utf-8", "imroute.d.ts")))
	if cfg.Demo {
		page := static("text/html; charset=utf-8", "demo/chat.html")
		mux.Handle("GET /{$}", local(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Security-Policy", policy(r.Host, cfg.TLS, cfg.Nodes()))
			page(w, r)
		}))
		mux.Handle("GET /demo/chat.css", local(static("text/css; charset=utf-8", "shared.css", "demo/chat.css")))
		scripts, _ := fs.Glob(files, "demo/*.js") // only a wrong pattern fails
		shared := []string{"console/names.js", "console/reload.js"}
		for _, name := range slices.Concat(scripts, shared) {
			mux.Handle("GET /"+name, local(static("text/javascript; charset=utf-8", name)))
		}
		mux.Handle("GET /demo/nodes.json", local(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set("Cache-Control", "no-store")
			_ = json.NewEncoder(w).Encode(cfg.Nodes()) // fails only if the browser has gone
		}))
	}
	return mux
}

// consolePolicy lets the console load its own files and call its own node. The browser refuses to
// turn text into markup: the ids of clients come from strangers.
const consolePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// Console answers GET for the operators' page at "/" and for its files below "/console/". The files
// hold no secrets. The page calls the admin API of the same address.
func Console() http.Handler {
	mux := http.NewServeMux()
	page := static("text/html; charset=utf-8", "console/console.html")
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", consolePolicy)
		page(w, r)
	})
	mux.Handle("GET /console/console.css", static("text/css; charset=utf-8", "shared.css", "console/console.css", "console/drawing.css"))
	scripts, _ := fs.Glob(files, "console/*.js") // only a wrong pattern fails
	for _, name := range scripts {
		mux.Handle("GET /"+name, static("text/javascript; charset=utf-8", name))
	}
	return mux
}

// static serves embedded files as one. Browsers check for a new version each time.
func static(contentType string, names ...string) http.HandlerFunc {
	var b []byte
	for _, name := range names {
		part, err := files.ReadFile(name)
		if err != nil {
			panic(err) // the file is not embedded
		}
		b = append(b, part...)
	}
	sum := sha256.Sum256(b)
	etag := `"` + hex.EncodeToString(sum[:12]) + `"`
	return func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Type", contentType)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-cache")
		h.Set("ETag", etag)
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(b))
	}
}

// public lets pages of any origin import a file, which says nothing about the cluster.
func public(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Header().Set("Cross-Origin-Resource-Policy", "cross-origin")
		h(w, r)
	}
}

func local(h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !auth.Loopback(r.Host) {
			http.Error(w, "development mode answers on this machine only: use 127.0.0.1 or localhost", http.StatusForbidden)
			return
		}
		h(w, r)
	}
}

// policy lets the chat page load its own files and connect to nodes. Any port is allowed, because
// nodes may join later. An IPv6 address needs its port, because a policy has no wildcard for it. The page
// of "imctl dev" shows the chat in frames.
func policy(host string, tls bool, nodes []Node) string {
	scheme := "ws://"
	if tls {
		scheme = "wss://"
	}
	connect := []string{"'self'"}
	add := func(hostport string) {
		name := (&url.URL{Host: hostport}).Hostname()
		source := scheme + name + ":*"
		switch {
		case name == "" || strings.ContainsAny(name, "; ,'\"*"):
			return
		case strings.Contains(name, ":"):
			source = scheme + hostport
		}
		if !slices.Contains(connect, source) {
			connect = append(connect, source)
		}
	}
	add(host)
	for _, n := range nodes {
		add(n.Addr)
	}
	return "default-src 'none'; script-src 'self'; style-src 'self'; worker-src 'self'; img-src data:; connect-src " + strings.Join(connect, " ") +
		"; base-uri 'none'; form-action 'none'; frame-ancestors 'self'"
}
