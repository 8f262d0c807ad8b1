package server

import (
	"cmp"
	"io"
	"net/http"
	"strconv"
	"time"

	"imroute/node/admin"
)

// Handlers for backups of the cluster.

// backup streams a backup. An early end breaks the connection, so the caller notices.
func (s *Server) backup(r *request, w http.ResponseWriter) {
	start, size := time.Now(), int64(0)
	var backup io.ReadCloser
	err := cmp.Or(r.readQuery(), r.body(&struct{}{}))
	r.bodyRoom.Release()
	if err == nil {
		backup, size, err = s.backend.Backup(r.ctx)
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

func restore(r *request) (any, error) {
	replace, err := r.flag("replace")
	if err != nil {
		return nil, err
	}
	r.note("replace", replace)
	return done{}, r.s.backend.Restore(r.ctx, slowReader{r}, replace)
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
