// Package admin has the types of a node's HTTP/JSON API, and the Go client that imctl uses. Package
// internal/api/server answers the API. docs/build/backends.md is the guide for back ends, openapi.yaml describes each
// call.
//
// # Rules of the API
//
// 64-bit numbers are strings in JSON, because many languages would round them. Requests with
// unknown fields are refused, so a misspelt field is never ignored. Clients skip unknown fields of
// answers, so one tool can ask nodes of different versions.
//
// A client id is one percent-encoded path segment: user/device is user%2Fdevice. A client may have
// the name of an endpoint, such as stats. Client encodes the first byte of each id, which keeps
// them apart.
package admin
