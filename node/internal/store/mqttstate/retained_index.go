package mqttstate

import (
	"cmp"
	"strings"

	"github.com/RaduBerinde/btreemap"
)

// The order of the rows serves a filter only up to its first wildcard. An index in memory serves the
// levels after it. What a search finds, and how many keys it visits, follows from the rows alone, so
// all copies agree. A change to either, or to these limits, needs a new field in Decisions.
const (
	// maxIndexed bounds the memory of the index. A store with more retained topics reads ranges of rows.
	maxIndexed = 1 << 20
	// indexedLevels is how many levels of a topic the index tells apart.
	indexedLevels = 16
)

// term is the hash of a property of a topic: the text at one of its levels, or the number of its levels.
// A collision costs only a needless read.
type term uint64

// levelTerm is FNV-1a, which unlike package maphash is the same in every process.
func levelTerm(position int, text string) term {
	const offset, prime = 14695981039346656037, 1099511628211
	t := (offset ^ term(position)) * prime
	for i := range len(text) {
		t = (t ^ term(text[i])) * prime
	}
	return t
}

func depthTerm(levels int) term { return levelTerm(levels, "/") } // no level has this text

// topicTerms leaves out the first level, which never follows a wildcard.
func topicTerms(topic string) []term {
	terms, position := make([]term, 0, indexedLevels), 0
	for level := range strings.SplitSeq(topic, "/") {
		if position > 0 && position < indexedLevels {
			terms = append(terms, levelTerm(position, level))
		}
		position++
	}
	return append(terms, depthTerm(position))
}

// filterTerms returns what a filter asks of a topic beyond its retainedRange.
func filterTerms(name string) (terms []term) {
	position, afterWildcard := 0, false
	for level := range strings.SplitSeq(name, "/") {
		switch {
		case level == "#":
			return terms
		case level == "+":
			afterWildcard = true
		case afterWildcard && position < indexedLevels:
			terms = append(terms, levelTerm(position, level))
		}
		position++
	}
	if !afterWildcard {
		return nil
	}
	return append(terms, depthTerm(position))
}

// posting says that the topic of a row has a term. All postings of the row share its key.
type posting struct {
	term term
	key  *string
}

func comparePostings(a, b posting) int {
	if a.term != b.term {
		return cmp.Compare(a.term, b.term)
	}
	return strings.Compare(*a.key, *b.key)
}

// retainedIndex has the keys of the retained rows for each term, in their order. State.mu guards it.
type retainedIndex struct {
	postings *btreemap.BTreeMap[posting, struct{}] // nil: the topics are too many
}

func newRetainedIndex() retainedIndex {
	const degree = 16
	return retainedIndex{btreemap.New[posting, struct{}](degree, comparePostings)}
}

func (x retainedIndex) add(key, topic string) {
	if x.postings == nil {
		return
	}
	for _, t := range topicTerms(topic) {
		x.postings.ReplaceOrInsert(posting{t, &key}, struct{}{})
	}
}

func (x retainedIndex) remove(key, topic string) {
	if x.postings == nil {
		return
	}
	for _, t := range topicTerms(topic) {
		x.postings.Delete(posting{t, &key})
	}
}

// first returns the lowest key with a term in a range, or nil.
func (x retainedIndex) first(t term, from, to *string) (key *string) {
	x.postings.AscendFunc(btreemap.GE(posting{t, from}), btreemap.LT(posting{t, to}), func(p posting, _ struct{}) bool {
		key = p.key
		return false
	})
	return key
}

// candidates are the rows that may match a filter.
type candidates struct {
	keys    [][]byte
	visited int    // keys that the search has looked at, these included
	next    []byte // the last of those, if a limit has ended the search
}

// search finds the keys in a range that have all terms, and visits maxVisits keys at most. The terms take
// turns to skip ahead to their next key, so the rarest one determines the cost.
func (x retainedIndex) search(terms []term, in Range, maxVisits int) (c candidates) {
	to := new(string(in.To))
	for key := x.first(terms[0], new(string(in.From)), to); key != nil; {
		c.visited++
		ahead := key
		for i := 0; i < len(terms) && ahead != nil; i++ {
			ahead = x.first(terms[i], ahead, to)
		}
		if ahead != nil && *ahead == *key {
			c.keys = append(c.keys, []byte(*key))
			ahead = x.first(terms[0], new(*key+"\x00"), to)
		}
		if ahead != nil && (c.visited >= maxVisits || len(c.keys) >= in.Limit) {
			c.next = []byte(*key)
			break
		}
		key = ahead
	}
	return c
}

// read returns the rows, except those that were deleted since the search.
func (c *candidates) read(rows Rows) (found []Row, err error) {
	if len(c.keys) == 0 {
		return nil, nil
	}
	values, err := rows.Get(c.keys)
	if err != nil {
		return nil, err
	}
	for i, value := range values {
		if value != nil {
			found = append(found, Row{c.keys[i], value})
		}
	}
	return found, nil
}

// fitIndex makes sure that the index exists up to maxIndexed topics. It frees the index only well above
// that, so that a store near the limit does not build it again and again.
func (l *State) fitIndex(rows Rows) (err error) {
	switch {
	case l.Retained > maxIndexed+maxIndexed/8:
		l.byLevel = retainedIndex{}
	case l.Retained <= maxIndexed && l.byLevel.postings == nil:
		l.byLevel, err = loadRetainedIndex(rows)
	}
	return err
}

func loadRetainedIndex(rows Rows) (retainedIndex, error) {
	x := newRetainedIndex()
	for from := []byte{rowRetained}; ; {
		page, err := scan(rows, Range{from, []byte{rowRetained + 1}, loadRows})
		if err != nil {
			return retainedIndex{}, err
		}
		for _, row := range page {
			key := string(row.Key)
			_, topic, _ := strings.Cut(key, "\x00")
			if len(topic) > keyedBytes { // the key has only its beginning
				var r retained
				if err := decode(row.Value, &r); err != nil {
					return retainedIndex{}, err
				}
				topic = r.Topic
			}
			x.add(key, topic)
		}
		if len(page) < loadRows {
			return x, nil
		}
		from = successor(page[len(page)-1].Key)
	}
}
