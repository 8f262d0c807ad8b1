package gateway

// advertised returns this node's address for a welcome frame. A client that has dialed another one
// is probably behind a load balancer.
func (g *Gateway) advertised(transport string) string {
	if addr := g.cfg.Backend.Advertised(transport); len(addr) <= 128 {
		return addr
	}
	return ""
}
