package server

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"strconv"
	"time"

	"imroute/node/admin"
	"imroute/node/internal/api"
)

// Handlers for backups of the cluster.

// backupSource opens a backup, and returns its size.
type backupSource func(*api.Service, context.Context) (io.ReadCloser, int64, error)

func download(open backupSource) handler {
	return content(octetStream, func(s *Server, r *request, w http.ResponseWriter) { s.backup(r, w, open) })
}

// backup streams a backup. An early end breaks the connection, so the caller notices.
func (s *Server) backup(r *request, w http.ResponseWriter, open backupSource) {
	start, size := time.Now(), int64(0)
	var backup io.ReadCloser
	err := cmp.Or(r.readQuery(), r.body(&struct{}{}))
	r.bodyRoom.Release()
	if err == nil {
		backup, size, err = open(r.service, r.ctx)
	}
	if err != nil {
		e := asError(err)
		s.auditLine(r, time.Since(start), e)
		s.writeError(w, e)
		return
	}
	defer backup.Close()
	w.Header().Set("Content-Type", octetStream)
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	n, err := io.Copy(slowWriter{s, w}, backup)
	r.note("bytes", n)
	if n < size {
		s.auditLine(r, time.Since(start), admin.Errorf(admin.StatusTimeout, "the backup is incomplete: %v", err))
		panic(http.ErrAbortHandler)
	}
	s.auditLine(r, time.Since(start), nil)
}

const octetStream = "application/octet-stream"

// uploadPause is how many write time-outs the reader of a backup may pause, as it does to upload a part.
const uploadPause = 12

// slowWriter gives each piece of an answer its own deadline.
type slowWriter struct {
	s *Server
	w http.ResponseWriter
}

func (w slowWriter) Write(b []byte) (int, error) {
	w.s.writeDeadline(w.w, uploadPause*w.s.cfg.WriteTimeout)
	return w.w.Write(b)
}

// upload returns the handler whose body is a backup.
func upload(restore func(*api.Service, context.Context, io.Reader, bool) error) handler {
	h := result(func(r *request) (done, error) {
		replace, err := r.flag("replace")
		if err != nil {
			return done{}, err
		}
		r.note("replace", replace)
		return done{}, restore(r.service, r.ctx, slowReader{r}, replace)
	})
	h.takesFile = true
	return h
}

// slowReader gives each piece of a body its own deadline.
type slowReader struct{ r *request }

func (b slowReader) Read(p []byte) (int, error) {
	c := http.NewResponseController(b.r.w)
	_ = c.SetReadDeadline(time.Now().Add(b.r.s.cfg.HeaderTimeout))
	n, err := b.r.Body.Read(p)
	_ = c.SetReadDeadline(time.Time{}) // otherwise the caller would seem to have gone
	return n, err
}
