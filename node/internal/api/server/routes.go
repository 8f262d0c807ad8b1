package server

import (
	"slices"
	"strings"

	"imroute/mesh/wire"
)

// route declares one endpoint. The server answers it, and TestOpenAPI describes it in openapi.yaml, from
// this declaration alone.
type route struct {
	// endpoint is the method and the path. Segments in braces are parameters, and a last "*" matches any rest.
	endpoint string
	// query lists the parameters after "?", as in "!client tenant limit:integer". A "!" marks a required
	// one, and the default type is string. The server refuses other names. The handler checks the values.
	query    string
	open     bool       // answered without a token, whatever the query
	scope    wire.Scope // that an API key must have; 0: admin
	action   string     // name of the change in the audit line; empty: nothing is changed
	long     bool       // may take LongCall
	page     bool       // reads a page that may have megabytes
	stopped  bool       // also answered by a node that has stopped serving
	payloads bool       // the body has room for the largest payload
	handler

	// The server does not read the description.

	// id is a verb and a noun in camel case. Generators make a method name of it, so a released id never
	// changes. A route without an id is not in openapi.yaml.
	id       string
	summary  string
	required string // fields that the body must have, separated by spaces
	// example is a valid body, or "?" and a valid query, for a route that refuses an empty request. With a
	// body here, the description says that one is required.
	example      string
	statuses     []int // nil: serviceStatuses
	resultStatus int   // a status besides 200 that may come with the result instead of an error

	// Set by parse.
	method, path string
	parts        []string // of path
	queryNames   []string
}

// The statuses that routes can answer.
var (
	serviceStatuses = []int{200, 400, 401, 403, 404, 409, 413, 429, 500, 503, 504}
	serverStatuses  = []int{200, 400, 401, 403, 413, 429} // of a route whose call of the service cannot fail
	eventStatuses   = []int{200, 400, 401, 403, 429, 503} // of a stream of events
)

// pageQuery has the parameters that request.page reads.
const pageQuery = "tenant cursor limit:integer"

// table lists every endpoint. The first match counts, so fixed words come before parameters.
func table() []route {
	all := slices.Concat(
		nodeRoutes(), clusterRoutes(), keyRoutes(),
		clientRoutes(), messagingRoutes(), groupRoutes(), mqttRoutes(),
		historyRoutes(), workRoutes(), kindRoutes(), idRoutes(), storeRoutes(),
	)
	for i := range all {
		all[i].parse()
	}
	return all
}

// parse splits the declaration, so that no request has to.
func (rt *route) parse() {
	rt.method, rt.path, _ = strings.Cut(rt.endpoint, " ")
	rt.parts = strings.Split(rt.path, "/")
	for param := range strings.FieldsSeq(rt.query) {
		name, _, _ := strings.Cut(strings.TrimPrefix(param, "!"), ":")
		rt.queryNames = append(rt.queryNames, name)
	}
}
