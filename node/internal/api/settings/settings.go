// Package settings finds the nodes whose flags differ from those of the others, and records the protective ones.
//
// A node never sends a value. It answers with a keyed hash of each, whose key the asking node has chosen for
// this one comparison. Only the names of flags and nodes reach an operator.
package settings

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"imroute/mesh/wire"
)

// Group is flags that belong together, and should be equal on all nodes that have the group.
type Group struct {
	Name  string // completes "settings of …"
	Flags []Flag
}

// Flag is the value of one flag at this node.
type Flag struct {
	name, value string // the value is empty if the flag is not set
	isFile      bool
}

// Value returns a flag that has this value. Without one, or with its default, it counts as not set.
func Value[T comparable](name string, value T, defaults ...T) Flag {
	if value == *new(T) || slices.Contains(defaults, value) {
		return Flag{name: name}
	}
	return Flag{name: name, value: fmt.Sprint(value)}
}

// Set returns a flag with a list whose order means nothing.
func Set(name string, items []string) Flag {
	if len(items) == 0 {
		return Flag{name: name}
	}
	return Flag{name: name, value: fmt.Sprintf("%q", slices.Compact(slices.Sorted(slices.Values(items))))}
}

// File returns a flag that names a file. Its content is compared, and not its path.
func File(name, path string) Flag { return Flag{name: name, value: path, isFile: true} }

// Request asks a node for its settings.
type Request struct {
	Key []byte `cbor:"1,keyasint"`
}

// Reply has the flags that a node compares.
type Reply struct {
	Flags []Hashed `cbor:"1,keyasint,omitempty"`
	Lacks []string `cbor:"190,keyasint,omitempty"` // see ProtectionsConfig
}

// Hashed is a flag of a node.
type Hashed struct {
	Group string `cbor:"1,keyasint"`
	Name  string `cbor:"2,keyasint"`
	Hash  []byte `cbor:"3,keyasint,omitempty"` // empty: the flag is not set
}

// Own answers for one node. Its methods are safe for concurrent use.
type Own struct {
	groups []Group
	lacks  []string

	reading chan struct{}     // capacity 1; guards files
	files   map[string]digest // by path
}

// digest is the hash of a file as long as its size and time stay.
type digest struct {
	size    int64
	changed time.Time
	sum     string
}

// New returns an Own for the flags of a node, and the protective ones that it lacks.
func New(groups []Group, lacks []string) *Own {
	return &Own{groups: groups, lacks: lacks, reading: make(chan struct{}, 1), files: map[string]digest{}}
}

// Answer leaves out a file that it cannot read, which health reports as a problem.
func (o *Own) Answer(ctx context.Context, _ wire.NodeID, q *Request) (*Reply, error) {
	r := &Reply{Lacks: o.lacks}
	for _, g := range o.groups {
		for _, f := range g.Flags {
			var err error
			if f.isFile && f.value != "" {
				f.value, err = o.digestOf(ctx, f.value)
			}
			if err == nil {
				r.Flags = append(r.Flags, Hashed{g.Name, f.name, hashOf(q.Key, f)})
			}
		}
	}
	return r, nil
}

func hashOf(key []byte, f Flag) []byte {
	if f.value == "" {
		return nil
	}
	mac := hmac.New(sha256.New, key)
	fmt.Fprintf(mac, "%s=%s", f.name, f.value)
	return mac.Sum(nil)[:8]
}

// digestOf lets a disk that hangs hold up only one call beyond its deadline.
func (o *Own) digestOf(ctx context.Context, path string) (string, error) {
	select {
	case o.reading <- struct{}{}:
		defer func() { <-o.reading }()
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() { // a pipe can be read only once
		return "", os.ErrInvalid
	}
	if known, ok := o.files[path]; ok && known.size == info.Size() && known.changed.Equal(info.ModTime()) {
		return known.sum, nil
	}
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, file); err != nil {
		return "", err
	}
	o.files[path] = digest{info.Size(), info.ModTime(), string(sum.Sum(nil))}
	return o.files[path].sum, nil
}
