package walltime

import (
	"cmp"
	"encoding/json"
	"time"
)

// agreement is the last time that a majority of clocks has confirmed, in milliseconds since 1970. A node keeps it
// across restarts.
//
// After a power cut, the first nodes may have to guess the time. Whatever was stamped before that guess has a
// confirmed time, so a later correction must leave it alone. For example, a machine without a battery boots a week
// after the cut, and continues from where it stopped. Once it is outvoted, the week counts for all stamps before
// Guessed, and is skipped for the later ones.
type agreement struct {
	// Index is the end of the routing log then. It orders agreements, because the time may have gone back.
	Index uint64 `cbor:"1,keyasint,omitempty" json:"index"`
	Time  int64  `cbor:"2,keyasint,omitempty" json:"time"` // 0: none is known
	// Guessed is the earliest time that a node has used since without a majority, or 0.
	Guessed int64 `cbor:"3,keyasint,omitempty" json:"guessed,omitempty"`
	// Disputed says that a node's clock was ahead of Time, so the majority may have been slow.
	Disputed bool `cbor:"4,keyasint,omitempty" json:"disputed,omitempty"`
}

// agreementEvery is how often a node saves its agreement while nothing but the time changes.
const agreementEvery = time.Minute

// merge returns the later of two agreements, with the earliest guess that has followed it.
func (a agreement) merge(b agreement) agreement {
	order := cmp.Or(cmp.Compare(a.Index, b.Index), cmp.Compare(a.Time, b.Time))
	if order < 0 {
		a, b = b, a
	}
	a.Disputed = a.Disputed || b.Disputed
	if order == 0 || b.Guessed >= a.Time {
		return a.guess(b.Guessed)
	}
	return a
}

// guess notes a time that no majority has confirmed. Without an agreement, no stamp is known to be right.
func (a agreement) guess(at int64) agreement {
	if a.Time != 0 && at > 0 {
		a.Guessed = min(cmp.Or(a.Guessed, at), at)
	}
	return a
}

// firstWrongStamp returns Correction.Since.
func (a agreement) firstWrongStamp() int64 {
	if a.Disputed {
		return 0
	}
	return a.Guessed
}

// outdates reports whether a must replace the saved agreement.
func (a agreement) outdates(saved agreement) bool {
	return a.Guessed != saved.Guessed || a.Disputed != saved.Disputed ||
		time.UnixMilli(a.Time).Sub(time.UnixMilli(saved.Time)).Abs() > agreementEvery
}

// decodeAgreement returns none for a damaged file, because the voters tell theirs.
func decodeAgreement(saved []byte) (a agreement) {
	if json.Unmarshal(saved, &a) != nil {
		return agreement{}
	}
	return a
}
