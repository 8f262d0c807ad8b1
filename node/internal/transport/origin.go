package transport

import (
	"fmt"
	"net"
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file decides from which web pages browsers may connect.

// Origins has the patterns of the allowed origins.
type Origins []origin

// origin is an origin or a pattern, in lower case.
type origin struct {
	scheme string // empty: http or https
	host   string // without brackets; in a pattern, * stands for any characters
	port   string // empty: the scheme's default; in a pattern, * stands for any
}

// originSyntax is [scheme://]host[:port][/].
var originSyntax = regexp.MustCompile(`^(?:([a-z][a-z0-9+.-]*)://)?([a-z0-9*._-]+|\[[0-9a-f:.]+\])(?::([0-9]{1,5}|\*))?/?$`)

// hostless is an origin such as file://, which Electron and web views send for local pages.
var hostless = regexp.MustCompile(`^([a-z][a-z0-9+.-]*):///?$`)

var defaultPorts = map[string]string{"http": "80", "https": "443"}

func parseOrigin(s string) (o origin, ok bool) {
	s = strings.ToLower(s)
	if parts := hostless.FindStringSubmatch(s); parts != nil {
		return origin{scheme: parts[1]}, defaultPorts[parts[1]] == ""
	}
	parts := originSyntax.FindStringSubmatch(s)
	if parts == nil {
		return origin{}, false
	}
	return origin{scheme: parts[1], host: strings.Trim(parts[2], "[]"), port: parts[3]}, true
}

// everyOrigin is the pattern "*".
var everyOrigin = origin{host: "*"}

// ParseOrigins reads patterns such as https://app.example.com, https://*.example.com, localhost:*, file:// and *.
func ParseOrigins(patterns []string) (Origins, error) {
	var l Origins
	for _, pattern := range patterns {
		if pattern = strings.TrimSpace(pattern); pattern == "" {
			continue
		}
		o, ok := parseOrigin(pattern)
		switch {
		case !ok:
			return nil, fmt.Errorf("%.80q: want the origin of a page in ASCII and without a path, "+
				"such as https://app.example.com, https://*.example.com, http://localhost:* or file://", pattern)
		case o.scheme == "ws" || o.scheme == "wss":
			return nil, fmt.Errorf("%.80q: name the page that connects, not the WebSocket: its origin begins with https:// or http://", pattern)
		}
		l = append(l, o)
	}
	return l, nil
}

// Allows reports whether the value of an Origin header fits one of the patterns.
func (l Origins) Allows(header string) bool {
	if slices.Contains(l, everyOrigin) {
		return true
	}
	if header == opaqueOrigin {
		return slices.Contains(l, origin{host: opaqueOrigin})
	}
	page, ok := parseOrigin(header)
	return ok && page.scheme != "" && slices.ContainsFunc(l, page.fits)
}

// opaqueOrigin is the origin of local files and sandboxed frames.
const opaqueOrigin = "null"

func (page origin) fits(pattern origin) bool {
	if pattern.scheme != page.scheme && (pattern.scheme != "" || defaultPorts[page.scheme] == "") {
		return false
	}
	if pattern.port != "*" && page.portOf(pattern) != page.portOf(page) {
		return false
	}
	fits, _ := path.Match(pattern.host, page.host) // * is the only special character that syntax allows
	return fits
}

// portOf returns the port that o means under the scheme of page.
func (page origin) portOf(o origin) string {
	if o.port == "" {
		return defaultPorts[page.scheme]
	}
	return o.port
}

// SameOrigin reports whether the value of an Origin header names the host that a request was sent to.
func SameOrigin(header, host string) bool {
	page, ok := parseOrigin(header)
	if !ok || page.scheme == "" || page.host == "" {
		return false
	}
	name, port, err := net.SplitHostPort(host)
	if err != nil {
		name, port = strings.Trim(host, "[]"), defaultPorts[page.scheme]
	}
	return strings.EqualFold(name, page.host) && port == page.portOf(page)
}
