package server

import (
	"errors"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/quota"
)

// body reads the request's body into v, a pointer to a struct.
func (r *request) body(v any) error {
	limit := r.rt.bodyLimit(r.s.cfg.MaxPayload)
	raw, err := r.readBody(limit)
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &tooLarge):
		return admin.Errorf(admin.StatusTooLarge, "the body is larger than %d bytes", limit)
	case errors.Is(err, quota.ErrNoRoom):
		return errNoRoom
	case errors.Is(err, os.ErrDeadlineExceeded):
		return badRequest("the body did not arrive within %v", r.s.cfg.HeaderTimeout)
	case err != nil:
		return badRequest("the body cannot be read: %v", err)
	}
	// ServeHTTP set this deadline for the body. If a long call kept the deadline, the caller would
	// seem to have gone.
	_ = http.NewResponseController(r.w).SetReadDeadline(time.Time{})
	r.raw = raw
	err = decodeBody(raw, v)
	if e, ok := errors.AsType[*admin.Error](err); ok && e.Hint == noFields && r.rt.query != "" {
		return e.WithHint("%s; the query takes %s", noFields, strings.Join(r.rt.queryNames, ", "))
	}
	return err
}

// readQuery reads the parameters after "?" into r.q. It refuses parameters that the route does not
// name.
func (r *request) readQuery() (err error) {
	if r.q, err = url.ParseQuery(r.URL.RawQuery); err != nil {
		return badRequest("the query cannot be read: %v", err)
	}
	if r.rt.open {
		return nil
	}
	for name, values := range r.q {
		if !slices.Contains(r.rt.queryNames, name) {
			return badRequest("parameter %q is not known here", name).WithHint("%s", r.rt.queryHint())
		}
		if len(values) > 1 {
			return badRequest("parameter %q is given twice", name)
		}
	}
	r.in, err = r.tenant(r.q.Get("tenant"))
	return err
}

// queryHint says what the route takes in place of an unknown parameter.
func (rt *route) queryHint() string {
	switch {
	case rt.query != "":
		return "known are " + strings.Join(rt.queryNames, ", ")
	case rt.method == http.MethodPut || rt.method == http.MethodPost:
		return `this call takes no parameters: give its fields in the JSON body, as in {"tenant":"acme"}`
	}
	return "this call takes no parameters"
}

func (r *request) flag(name string) (bool, error) {
	if !r.q.Has(name) {
		return false, nil
	}
	switch s := r.q.Get(name); s {
	case "true", "1", "":
		return true, nil
	case "false", "0":
		return false, nil
	default:
		return false, badRequest("parameter %q is %q: want true or false", name, s)
	}
}

// number reads a parameter. Without the parameter it returns missing.
func (r *request) number(name string, missing, least, most uint64) (uint64, error) {
	if !r.q.Has(name) {
		return missing, nil
	}
	n, err := strconv.ParseUint(r.q.Get(name), 10, 64)
	if err != nil || n < least || n > most {
		return 0, badRequest("parameter %q is %.40q: want a number from %d to %d", name, r.q.Get(name), least, most)
	}
	return n, nil
}

// limit is the number of rows in a page.
func (r *request) limit() (int, error) {
	n, err := r.number("limit", admin.DefaultPage, 1, admin.MaxPage)
	return int(n), err
}

// optionalTenant tells the empty tenant from all tenants, which is nil.
func (r *request) optionalTenant() *string {
	if !r.q.Has("tenant") {
		return nil
	}
	return new(r.q.Get("tenant"))
}

// client is the client that the path or the parameter "client" names.
func (r *request) client(tenant string) (wire.ClientID, error) {
	if name, ok := r.params["client"]; ok {
		return clientID("path", tenant, name)
	}
	if r.q.Get("client") == "" {
		return wire.ClientID{}, badRequest(`parameter "client" is missing`).WithHint("name the client: ?client=ID")
	}
	return clientID(`parameter "client"`, tenant, r.q.Get("client"))
}

// clientID checks an id. where names the part of the request with the id.
func clientID(where, tenant, id string) (wire.ClientID, error) {
	c := wire.ClientID{Tenant: tenant, ID: id}
	if err := checkTenant(tenant); err != nil {
		return c, err
	}
	if err := c.Validate(); err != nil {
		return c, badRequest("%s: %v", where, err)
	}
	return c, nil
}

// clientIDs checks a list of ids: at least one, none twice.
func clientIDs(field, tenant string, names []string, most int) (ids []wire.ClientID, err error) {
	if len(names) == 0 || len(names) > most {
		return nil, badRequest("field %q names %d clients: want 1 to %d", field, len(names), most)
	}
	seen := make(map[string]bool, len(names))
	for _, name := range names {
		id, err := clientID(`field "`+field+`"`, tenant, name)
		if err != nil {
			return nil, err
		}
		if seen[name] {
			return nil, badRequest("field %q names %q twice", field, name)
		}
		seen[name] = true
		ids = append(ids, id)
	}
	return ids, nil
}

func checkTenant(tenant string) error {
	err := wire.ClientID{Tenant: tenant, ID: "x"}.Validate()
	if err == nil {
		return nil
	}
	return badRequest("the tenant %.80q is not valid: %s", tenant, strings.TrimPrefix(err.Error(), "tenant: ")).
		WithHint("a tenant has at most %d bytes of UTF-8, without ':', '/', '*' and control characters", wire.MaxTenant)
}

func checkPrefix(p string) error {
	if len(p) > wire.MaxClientID {
		return badRequest("parameter %q has %d bytes: at most %d", "prefix", len(p), wire.MaxClientID)
	}
	return nil
}

// ttl is the time that a token or key holds; 0: the default.
func ttl(seconds uint32) (time.Duration, error) {
	d := time.Duration(seconds) * time.Second
	if d == 0 {
		d = admin.DefaultTokenTTL
	}
	if d > admin.MaxTokenTTL {
		return 0, badRequest("field %q: %d is too long: at most %d", "ttl_seconds", seconds, int(admin.MaxTokenTTL.Seconds()))
	}
	return d, nil
}
