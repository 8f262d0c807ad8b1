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
	begun := false
	prepare := func() { backup, size, err = s.cfg.Backend.Backup(r.ctx) }
	switch {
	case err != nil:
	case mustBeginEarly(r.Request):
		begun = s.beginIfSlow(w, prepare)
	default:
		prepare()
	}
	if err != nil {
		e := asError(err)
		s.auditLine(r, time.Since(start), e)
		if begun {
			panic(http.ErrAbortHandler)
		}
		s.writeError(w, e)
		return
	}
	defer backup.Close()
	if !begun {
		w.Header().Set("Content-Type", octetStream)
		w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	}
	n, err := io.Copy(slowWriter{s, w}, backup)
	r.note("bytes", n)
	if n < size {
		s.auditLine(r, time.Since(start), admin.Errorf(admin.StatusTimeout, "the backup is incomplete: %v", err))
		panic(http.ErrAbortHandler)
	}
	s.auditLine(r, time.Since(start), nil)
}

const octetStream = "application/octet-stream"

// mustBeginEarly reports whether a request comes from an admin.Client of 0.3.0 or earlier, which gives up
// unless the answer begins soon. All other callers wait, and get the size or a proper error. So do those
// of HTTP/1.0, where an answer without a length looks complete wherever it ends.
func mustBeginEarly(r *http.Request) bool {
	return r.UserAgent() == "imroute-admin" && r.Header.Get("Prefer") == "" && r.ProtoAtLeast(1, 1)
}

// beginIfSlow calls prepare. If that takes long, as for a large store, it begins an answer without a
// length meanwhile and returns true.
func (s *Server) beginIfSlow(w http.ResponseWriter, prepare func()) (begun bool) {
	flushed := make(chan struct{})
	slow := time.AfterFunc(s.cfg.BackupWait, func() {
		defer close(flushed)
		w.Header().Set("Content-Type", octetStream)
		s.writeDeadline(w, s.cfg.WriteTimeout)
		_ = http.NewResponseController(w).Flush() // the next write fails, too
	})
	defer func() {
		if begun = !slow.Stop(); begun {
			<-flushed
		}
	}()
	prepare()
	return begun
}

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
	return done{}, r.s.cfg.Backend.Restore(r.ctx, slowReader{r}, replace)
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
