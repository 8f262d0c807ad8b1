package server

func recent(r *request) (any, error) {
	return r.s.more.Recent(r.ctx)
}
