// Command website is one process of a web server behind a reverse proxy. Process 0 is the proxy, and process 1 the
// server. With -meshes all processes are nodes, and the proxy reaches the server as an id. Otherwise it uses TCP.
//
// It prints "ready" once it serves.
package main

import (
	"context"
	"flag"
	"fmt"
	"imroute/node"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/http/pprof"
	"strings"
	"sync"
)

var (
	index  = flag.Int("index", 0, "of this process, from 0")
	meshes = flag.String("meshes", "", "mesh addresses of all processes; empty: they are no nodes")
	data   = flag.String("data", "", "data folder")
	proxy  = flag.String("proxy", "", "address of the proxy, which also serves its CPU profile at /profile")
	server = flag.String("server", "", "address of the server, and its id")
)

func main() {
	flag.Parse()
	if err := start(context.Background()); err != nil {
		log.Fatal(err)
	}
	fmt.Println(`"ready"`)
	select {}
}

func start(ctx context.Context) error {
	if *meshes == "" {
		if *index == 0 {
			return serve(*proxy, newProxy(&http.Transport{MaxIdleConnsPerHost: 1000, DisableCompression: true}))
		}
		return serve(*server, newSite())
	}
	all := strings.Split(*meshes, ",")
	n, err := node.Start(ctx, node.Config{
		Name: fmt.Sprint("website-", *index), Data: *data, Mesh: node.Bind{Bind: all[*index]}, Join: all,
		Discover: node.Discover{Cluster: "compare", Secret: "only for a comparison on loopback"},
	}, nil)
	switch {
	case err != nil:
	case *index == 0:
		err = serve(*proxy, newProxy(n.Transport()))
	case *index == 1:
		_, err = n.Hold(ctx, *server, node.Handler{HTTP: newSite()})
	}
	return err
}

func serve(addr string, h http.Handler) error {
	l, err := net.Listen("tcp", addr)
	if err == nil {
		go func() { log.Fatal(http.Serve(l, h)) }()
	}
	return err
}

func newProxy(transport http.RoundTripper) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/profile", pprof.Profile)
	mux.Handle("/", &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", *server },
		Transport: transport, BufferPool: &buffers{},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) { // callers hang up at the end of each turn
			http.Error(w, err.Error(), http.StatusBadGateway)
		},
	})
	return mux
}

// buffers spares the proxy 32 KiB of garbage for each request, which would hide the difference between the transports.
type buffers struct{ pool sync.Pool }

type buffer = [32 << 10]byte

func (b *buffers) Put(used []byte) { b.pool.Put((*buffer)(used)) }

func (b *buffers) Get() []byte {
	if used, ok := b.pool.Get().(*buffer); ok {
		return used[:]
	}
	return new(buffer)[:]
}

func newSite() http.Handler {
	page, piece := []byte(strings.Repeat("x", 128)), make([]byte, 32<<10)
	mux := http.NewServeMux()
	mux.HandleFunc("/small", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(page) })
	mux.HandleFunc("/endless", func(w http.ResponseWriter, _ *http.Request) {
		for err := error(nil); err == nil; {
			_, err = w.Write(piece)
		}
	})
	return mux
}
