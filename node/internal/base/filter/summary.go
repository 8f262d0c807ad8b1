package filter

import "strings"

// Summary is a Bloom filter over the filters of all tenants. It may report a match that does not exist, but never
// misses one. Nodes exchange summaries and keys, so the hash must not change. A Summary has no lock.
//
// A filter has a key for its whole text, and one for each of its prefixes that ends in a wildcard. A search
// follows the levels of a topic, and takes the branch of a + only if that prefix is there.
type Summary []byte

// Key is the hash of a tenant and the first levels of a filter.
type Key uint64

const (
	bytesPerKey = 4
	bitsOfKey   = 4
	minSummary  = 8 << 10
	maxSummary  = 2 << 20

	// summaryLevels bounds the keys of a filter. Further levels count as #.
	summaryLevels = 16
	// summaryBranches bounds the work for a topic. Beyond it, the topic counts as matched.
	summaryBranches = 1024
)

// NewSummary returns a Summary that has the keys, and room for some more.
func NewSummary(keys []Key) Summary {
	s := make(Summary, min(minSummary+bytesPerKey*len(keys), maxSummary))
	s.Add(keys)
	return s
}

// AppendKeys appends the keys of a filter.
func AppendKeys(keys []Key, tenant, filter string) []Key {
	k, depth := Key(0).then(tenant), 0
	for level := range strings.SplitSeq(filter, "/") {
		if level == "#" || depth == summaryLevels {
			return append(keys, k.then("#"))
		}
		k = k.then(level)
		if level == "+" {
			keys = append(keys, k)
		}
		depth++
	}
	return append(keys, k.end())
}

// then adds a level. It is FNV-1a, with a last step that spreads the high bits.
func (k Key) then(level string) Key {
	k ^= 0xcbf29ce484222325
	for i := range len(level) {
		k = (k ^ Key(level[i])) * 0x100000001b3
	}
	k = (k ^ k>>32) * 0x9e3779b97f4a7c15
	return k ^ k>>29
}

// end tells a whole filter from a prefix. No level contains a slash.
func (k Key) end() Key { return k.then("/") }

// bit returns the place of a key's i-th bit.
func (s Summary) bit(k Key, i int) (index uint64, mask byte) {
	hash := uint32(k) + uint32(i)*uint32(k>>32)
	place := uint64(hash) * uint64(8*len(s)) >> 32
	return place / 8, 1 << (place % 8)
}

// Add adds keys. An empty Summary stays empty.
func (s Summary) Add(keys []Key) {
	if len(s) == 0 {
		return
	}
	for _, k := range keys {
		for i := range bitsOfKey {
			index, mask := s.bit(k, i)
			s[index] |= mask
		}
	}
}

func (s Summary) has(k Key) bool {
	for i := range bitsOfKey {
		if index, mask := s.bit(k, i); s[index]&mask == 0 {
			return false
		}
	}
	return true
}

// Excludes reports whether it is certain that no filter matches a topic. An empty Summary excludes nothing.
func (s Summary) Excludes(tenant, topic string) bool {
	branches := summaryBranches
	return len(s) > 0 && !s.search(Key(0).then(tenant), topic, 0, &branches)
}

// search reports whether a filter with the prefix k, of so many levels, may match the rest of a topic.
func (s Summary) search(k Key, rest string, depth int, branches *int) bool {
	if *branches < 0 || s.has(k.then("#")) {
		return true
	}
	if depth == summaryLevels {
		return false
	}
	level, rest, more := strings.Cut(rest, "/")
	follow := func(next Key) bool {
		if more {
			return s.search(next, rest, depth+1, branches)
		}
		return s.has(next.end()) || s.has(next.then("#"))
	}
	if wild := k.then("+"); s.has(wild) {
		*branches--
		if follow(wild) {
			return true
		}
	}
	return follow(k.then(level))
}
