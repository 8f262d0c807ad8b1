package server

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"runtime"
	"runtime/pprof"
	"runtime/trace"
	"strconv"
	"strings"
	"time"

	"github.com/google/pprof/profile"

	"imroute/node/internal/base/clock"
)

// This file serves the runtime's profiles at the paths of net/http/pprof. Importing that package would
// also publish them at the http.DefaultServeMux of every program that embeds a node.

// Serve answers a request below /debug/pprof/. The caller has checked the parameter "seconds".
func serveProfiles(w http.ResponseWriter, r *http.Request) {
	seconds, _ := strconv.ParseFloat(r.URL.Query().Get("seconds"), 64)
	length := time.Duration(seconds * float64(time.Second))
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	var err error
	switch name := strings.TrimPrefix(r.URL.Path, "/debug/pprof/"); name {
	case "":
		profileIndex(w)
	case "symbol":
		err = serveSymbols(w, r)
	case "profile":
		err = recordProfile(r.Context(), downloadProfile(w, name), cmp.Or(length, 30*time.Second), pprof.StartCPUProfile, pprof.StopCPUProfile)
	case "trace":
		err = recordProfile(r.Context(), downloadProfile(w, name), cmp.Or(length, time.Second), trace.Start, trace.Stop)
	default:
		err = namedProfile(w, r, name, length)
	}
	if err != nil {
		failProfile(w, http.StatusInternalServerError, err.Error())
	}
}

func failProfile(w http.ResponseWriter, status int, text string) {
	w.Header().Del("Content-Disposition")
	w.Header().Set("X-Go-Pprof", "1") // go tool pprof then prints the text
	http.Error(w, text, status)
}

func downloadProfile(w http.ResponseWriter, name string) io.Writer {
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", "attachment; filename="+strconv.Quote(name))
	return w
}

func profileIndex(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	fmt.Fprintln(w, "<!doctype html><title>/debug/pprof/</title><ul>")
	for _, p := range pprof.Profiles() {
		link, name := url.PathEscape(p.Name()), html.EscapeString(p.Name())
		fmt.Fprintf(w, "<li><a href='./%s?debug=1'>%s</a> (%d)\n", link, name, p.Count())
	}
	for _, name := range []string{"cmdline", "profile", "trace"} {
		fmt.Fprintf(w, "<li><a href='%s'>%[1]s</a>\n", name)
	}
	fmt.Fprintln(w, "</ul>")
}

// serveSymbols names the functions at addresses, which are joined by "+".
func serveSymbols(w io.Writer, r *http.Request) error {
	body, err := io.ReadAll(io.LimitReader(r.Body, 1<<20))
	if err != nil {
		return err
	}
	fmt.Fprintln(w, "num_symbols: 1")
	for word := range strings.SplitSeq(cmp.Or(string(body), r.URL.RawQuery), "+") {
		addr, _ := strconv.ParseUint(word, 0, 64)
		if f := runtime.FuncForPC(uintptr(addr)); f != nil {
			fmt.Fprintf(w, "%#x %s\n", addr, f.Name())
		}
	}
	return nil
}

func recordProfile(ctx context.Context, w io.Writer, length time.Duration, start func(io.Writer) error, stop func()) error {
	if err := start(w); err != nil {
		return err
	}
	clock.Sleep(ctx, length)
	stop()
	return nil
}

func namedProfile(w http.ResponseWriter, r *http.Request, name string, length time.Duration) error {
	debug, _ := strconv.Atoi(r.URL.Query().Get("debug"))
	if gc, _ := strconv.Atoi(r.URL.Query().Get("gc")); gc > 0 && name == "heap" {
		runtime.GC()
	}
	switch p := pprof.Lookup(name); {
	case p == nil:
		failProfile(w, http.StatusNotFound, "there is no such profile")
	case length > 0 && debug != 0:
		failProfile(w, http.StatusBadRequest, "give either seconds or debug")
	case length > 0:
		return profileGrowth(r.Context(), downloadProfile(w, name+"-delta"), p, length)
	case debug != 0:
		return p.WriteTo(w, debug)
	default:
		return p.WriteTo(downloadProfile(w, name), 0)
	}
	return nil
}

// profileGrowth writes by how much a profile changes in some time.
func profileGrowth(ctx context.Context, w io.Writer, p *pprof.Profile, length time.Duration) error {
	before, err := profileSnapshot(p)
	if err != nil {
		return err
	}
	if !clock.Sleep(ctx, length) {
		return context.Cause(ctx)
	}
	after, err := profileSnapshot(p)
	if err != nil {
		return err
	}
	before.Scale(-1)
	change, err := profile.Merge([]*profile.Profile{before, after})
	if err != nil {
		return err
	}
	change.TimeNanos, change.DurationNanos = after.TimeNanos, after.TimeNanos-before.TimeNanos
	return change.Write(w)
}

func profileSnapshot(p *pprof.Profile) (*profile.Profile, error) {
	var b bytes.Buffer
	if err := p.WriteTo(&b, 0); err != nil {
		return nil, err
	}
	return profile.Parse(&b)
}
