package server

import (
	"cmp"
	"net/http"
	"time"

	"imroute/node/admin"
)

// maxExports bounds the exports at a node. Each holds a page of the store for as long as its caller reads.
const maxExports = 8

// exportUser streams all that is stored of a user. An early end breaks the connection, so the caller notices.
func (s *Server) exportUser(r *request, w http.ResponseWriter) {
	start, lines := time.Now(), &eventLines{s: s, w: w}
	err := s.writeExport(r, lines)
	if err == nil {
		s.auditLine(r, time.Since(start), nil)
		return
	}
	e := asError(err)
	s.auditLine(r, time.Since(start), e)
	if !lines.began {
		s.writeError(w, e)
		return
	}
	if lines.add(admin.ExportLine{Type: admin.ExportTypeError, Reason: e.Text}) == nil {
		_ = http.NewResponseController(w).Flush() // a caller that is gone needs no reason
	}
	panic(http.ErrAbortHandler)
}

func (s *Server) writeExport(r *request, lines *eventLines) error {
	r.note("user", r.params["user"])
	err := cmp.Or(r.readQuery(), r.body(&struct{}{}))
	if r.bodyRoom.Release(); err != nil {
		return err
	}
	user, err := r.user()
	if err := cmp.Or(err, checkIsUser(user)); err != nil {
		return err
	}
	if !s.exports.TryTake(r.who.claimant(), 1) {
		lines.w.Header().Set("Retry-After", "1")
		return admin.Errorf(admin.StatusOverloaded, "too many exports are under way at this node").
			WithHint("try again when one has ended")
	}
	defer s.exports.Give(r.who.claimant(), 1)
	return r.service.ExportUser(r.Context(), user, func(line admin.ExportLine) error {
		if err := lines.add(line); err != nil || line.Type != admin.ExportTypeUser {
			return err
		}
		return http.NewResponseController(lines.w).Flush() // callers limit their wait for the beginning
	})
}
