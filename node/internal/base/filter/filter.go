// Package filter matches topics against filters with the wildcards + and #, as MQTT defines them,
// and names their rows in the routing table.
//
// Matching needs no tree. The shape of a filter is the position of its wildcards, and only one
// filter of each shape can match a given topic. So a match costs one look-up for each shape in use,
// however many filters there are.
//
// The package expects valid filters and topics. Others do no harm, but may match in any way.
package filter

import "strings"

// MaxLevels limits the levels of a filter with wildcards, so that its shape fits into a row's name.
const MaxLevels = 128

// Shape has one byte for each level of a filter: + or # for a wildcard, and x for any text. A
// filter without wildcards has the empty shape.
type Shape string

// ShapeOf returns the shape of a filter.
func ShapeOf(filter string) Shape {
	if !strings.ContainsAny(filter, "+#") {
		return ""
	}
	shape := make([]byte, 0, 32)
	for level := range strings.SplitSeq(filter, "/") {
		if level == "+" || level == "#" {
			shape = append(shape, level[0])
		} else {
			shape = append(shape, 'x')
		}
	}
	return Shape(shape)
}

// Candidate appends the only filter of this shape that matches topic. It returns false if there is
// none.
func (s Shape) Candidate(dst []byte, topic string) ([]byte, bool) {
	if s == "" {
		return append(dst, topic...), true
	}
	if s[0] != 'x' && strings.HasPrefix(topic, "$") {
		return dst, false
	}
	more := true
	for i := range len(s) {
		if i > 0 {
			dst = append(dst, '/')
		}
		if s[i] == '#' {
			return append(dst, '#'), true
		}
		if !more {
			return dst, false
		}
		var level string
		level, topic, more = strings.Cut(topic, "/")
		if s[i] == '+' {
			level = "+"
		}
		dst = append(dst, level...)
	}
	return dst, !more
}

// Match reports whether a filter matches a topic. A wildcard in the first level does not match a
// topic that begins with $.
func Match(filter, topic string) bool {
	if filter == topic {
		return true
	}
	if strings.HasPrefix(topic, "$") && !strings.HasPrefix(filter, "$") {
		return false
	}
	more := true
	for wantsMore := true; wantsMore; { // strings.SplitSeq would move a filter from the caller's stack to the heap
		var want string
		want, filter, wantsMore = strings.Cut(filter, "/")
		if want == "#" {
			return true
		}
		if !more {
			return false
		}
		var level string
		level, topic, more = strings.Cut(topic, "/")
		if want != "+" && want != level {
			return false
		}
	}
	return !more
}

const sharePrefix = "$share/"

// Split takes a subscription apart. share is empty unless it has the form $share/SHARE/FILTER.
func Split(subscription string) (share, filter string) {
	rest, shared := strings.CutPrefix(subscription, sharePrefix)
	share, filter, complete := strings.Cut(rest, "/")
	if !shared || !complete || share == "" {
		return "", subscription
	}
	return share, filter
}
