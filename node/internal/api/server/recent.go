package server

func recent(r *request) (any, error) {
	return r.s.cfg.Backend.Recent(r.ctx)
}
