package gateway

import (
	"log/slog"
	"net/http"
	"net/url"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/transport"
)

// checkOrigin says why the web page behind a request may not connect. Pages of the node's own host
// may, and those in Config.AllowedOrigins.
func (g *Gateway) checkOrigin(r *http.Request) error {
	page := r.Header.Get("Origin")
	switch {
	case g.cfg.AnyOrigin, page != "" && g.origins.Allows(page):
		return nil
	case g.cfg.DevMode:
		return checkLocalOrigin(r)
	case page == "":
		return nil // not a browser
	case transport.SameOrigin(page, r.Host):
		return nil
	case transport.SameOrigin(page, r.Header.Get("X-Forwarded-Host")):
		return nil // a page cannot set headers of a WebSocket, so a proxy has set this one
	}
	return wire.Errorf(wire.Forbidden, "pages of origin %.80q may not connect: add it to --allowed-origins", page)
}

// refuseOrigin answers a request that checkOrigin has refused. Browsers hide that answer from the
// page, so the log and the metrics must show it.
func (g *Gateway) refuseOrigin(w http.ResponseWriter, r *http.Request, why error) {
	g.st.drop(DropOrigin, 1)
	g.refuseConnection(r.RemoteAddr, wire.Forbidden, why.Error())
	g.summary.Write(slog.LevelWarn, "origin", "a web page is refused because of its origin",
		"origin", clip(r.Header.Get("Origin")), "host", clip(r.Host), "remote", r.RemoteAddr, "err", why,
		"hint", "if the page is yours, add its origin to --allowed-origins")
	http.Error(w, why.Error(), http.StatusForbidden)
}

// withCORS lets pages of the allowed origins read the answers of h.
func (g *Gateway) withCORS(h http.Handler) http.Handler {
	if len(g.origins) == 0 {
		return h
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Add("Vary", "Origin")
		if page := r.Header.Get("Origin"); page != "" && g.origins.Allows(page) {
			w.Header().Set("Access-Control-Allow-Origin", page)
		}
		h.ServeHTTP(w, r)
	})
}

// checkLocalOrigin protects development mode, which believes every login, from foreign web pages. A
// browser on this machine reaches loopback for a page from elsewhere (Origin), or under a name that
// was made to point here (Host). Pages from any port of this machine may connect.
func checkLocalOrigin(r *http.Request) error {
	if !auth.Loopback(r.Host) {
		return wire.Errorf(wire.Forbidden, "host %q is not this machine: development mode is for 127.0.0.1 and localhost only", r.Host)
	}
	page := r.Header.Get("Origin")
	if page == "" {
		return nil // not a browser
	}
	u, err := url.Parse(page)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || !auth.Loopback(u.Host) {
		return wire.Errorf(wire.Forbidden, "origin %.80q is not this machine: development mode takes pages from 127.0.0.1 and localhost only", page)
	}
	return nil
}
