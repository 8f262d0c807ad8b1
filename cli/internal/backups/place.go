// Package backups keeps backups in folders and in S3, and encrypts them. It belongs to imctl, so that
// programs that embed a node link neither an S3 client nor age.
package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"time"
)

// Place is a folder, or a prefix in a bucket. Errors name the file that they are about.
type Place interface {
	// Put makes the name appear only after content has reached io.EOF. size is an estimate; negative: unknown.
	Put(ctx context.Context, name string, content io.Reader, size int64) error
	Get(ctx context.Context, name string) (content io.ReadCloser, size int64, err error)
	Remove(ctx context.Context, name string) error
	// Path returns what a user types to name a file.
	Path(name string) string
	Close()

	// sizes lists the files whose names have that prefix.
	sizes(ctx context.Context, prefix string) (map[string]int64, error)
	// tidy deletes what interrupted calls of Put have left for such names, as far as it can.
	tidy(ctx context.Context, prefix string)
}

// Options say how places are reached.
type Options struct {
	Endpoint string              // of S3; empty: as the environment says, or Amazon's
	Env      func(string) string // required
	Data     string              // a data folder whose disk must not be filled; may be empty

	Addressing string // where requests to S3 name the bucket: auto (default), path or host
	Encryption string // that S3 is asked to apply, see parseEncryption; empty: as the bucket says
}

// urlLike matches URLs, and typos of s3:// that would otherwise name a local folder.
var urlLike = regexp.MustCompile(`://|^[sS]3(:|;|//)`)

// Open checks the name of a place, without touching the place.
func Open(place string, o Options) (Place, error) {
	switch {
	case IsS3(place):
		return openBucket(place, o)
	case urlLike.MatchString(place), place == "-", place == "":
		return nil, errors.New("want a folder or s3://BUCKET/PREFIX") // a URL may have a password
	}
	folder := Folder{Dir: place, Data: o.Data}
	if err := folder.checkOutside(); err != nil {
		return nil, err
	}
	return folder, nil
}

// Entry is an automatic backup.
type Entry struct {
	Name      string    `json:"-"`
	File      string    `json:"file"`
	Cluster   string    `json:"cluster"`
	Made      time.Time `json:"made"`
	Bytes     int64     `json:"bytes"`
	Encrypted bool      `json:"encrypted"`
}

const (
	namePrefix = "imroute-"
	timeLayout = "20060102T150405Z"
)

var namePattern = regexp.MustCompile(`^` + namePrefix + `([0-9a-f]{16})-(\d{8}T\d{6}Z)\.backup(\.age)?$`)

func nameOf(cluster string, made time.Time, encrypted bool) string {
	name := fmt.Sprintf("%s%s-%s.backup", namePrefix, cluster, made.UTC().Format(timeLayout))
	if encrypted {
		name += ".age"
	}
	return name
}

// forkName names the file which says that two clusters have made backups under one id.
func forkName(cluster string) string { return namePrefix + cluster + ".forked.txt" }

func isForked(ctx context.Context, p Place, cluster string) (bool, error) {
	sizes, err := p.sizes(ctx, forkName(cluster))
	_, forked := sizes[forkName(cluster)]
	return forked, err
}

func parseName(name string) (Entry, bool) {
	m := namePattern.FindStringSubmatch(name)
	if m == nil {
		return Entry{}, false
	}
	made, err := time.Parse(timeLayout, m[2])
	return Entry{Name: name, Cluster: m[1], Made: made, Encrypted: m[3] != ""}, err == nil
}

// List returns the automatic backups of a cluster, or of all if cluster is empty. The oldest comes first.
func List(ctx context.Context, p Place, cluster string) ([]Entry, error) {
	sizes, err := p.sizes(ctx, namePrefix+cluster)
	entries := []Entry{}
	for name, size := range sizes {
		if e, ok := parseName(name); ok {
			e.File, e.Bytes = p.Path(name), size
			entries = append(entries, e)
		}
	}
	slices.SortFunc(entries, func(a, b Entry) int { return a.Made.Compare(b.Made) })
	return entries, err
}
