package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"filippo.io/age"
	"github.com/minio/minio-go/v7"

	"imroute/mesh/wire"
)

// Source is what "node start --restore-from" names: a place with automatic backups, or one backup. Nothing is
// read before Open, so the place and the key may be gone at later starts.
type Source struct {
	From     string
	Identity string // file with the private key; may be empty
	Options  Options
	// Chosen gets the hints about each choice that Open makes. It may be nil.
	Chosen func(hints []string)
}

// Open returns the decrypted backup, after it has read it once to check it. It implements node.Config.RestoreFrom.
func (s Source) Open(ctx context.Context, log *slog.Logger) (_ io.ReadCloser, err error) {
	place, entries, err := s.find(ctx)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			place.Close()
		}
	}()
	name, d, err := s.choose(ctx, place, entries, log)
	if err != nil {
		return nil, err
	}
	log.Info("restoring a backup", "file", place.Path(name), "cluster", d.Cluster)
	log.Warn(Missing(d.BackupInfo))
	hints := newerThan(ctx, place, name, d.Made)
	for _, hint := range hints {
		log.Warn(hint)
	}
	if s.Chosen != nil {
		s.Chosen(hints)
	}
	file, _, err := place.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	plain, _, err := readPlain(file, s.identities)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &opened{plain, file, place}, nil
}

// newerThan returns a hint if the place has automatic backups that are newer than the chosen one.
func newerThan(ctx context.Context, place Place, name string, made time.Time) []string {
	if e, automatic := parseName(name); automatic {
		made = e.Made
	}
	entries, _ := List(ctx, place, "") // one object may be readable without the right to list
	newer := slices.DeleteFunc(entries, func(e Entry) bool { return !e.Made.After(made) })
	if len(newer) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("--restore-from took %s, although %d newer backup(s) were beside it, the newest being %s: "+
		"`imctl backup check` shows whether that is whole, and what it has", place.Path(name), len(newer), newer[len(newer)-1].File)}
}

type opened struct {
	io.Reader
	file  io.Closer
	place Place
}

func (o *opened) Close() error {
	defer o.place.Close()
	return o.file.Close()
}

func (s Source) identities() ([]age.Identity, error) {
	if s.Identity == "" {
		return nil, errors.New("the backup is encrypted: give the file with its private key with --restore-identity")
	}
	return Identities(s.Identity)
}

// find returns the candidates, the oldest first. A named backup is one entry without a cluster.
func (s Source) find(ctx context.Context) (Place, []Entry, error) {
	if info, err := os.Stat(s.From); !IsS3(s.From) && err == nil && !info.IsDir() {
		return Folder{Dir: filepath.Dir(s.From)}, []Entry{{Name: filepath.Base(s.From)}}, nil
	}
	place, err := Open(s.From, s.Options)
	if err != nil {
		return nil, nil, err
	}
	entries, listErr := List(ctx, place, "")
	if listErr == nil && len(entries) > 0 {
		return place, entries, nil
	}
	place.Close()
	if IsS3(s.From) {
		place, entries, err = s.findObject(ctx)
	}
	if len(entries) > 0 {
		return place, entries, nil
	}
	if listErr != nil {
		err = listErr
	}
	if err == nil {
		err = fmt.Errorf("%s has no automatic backups: check the name, and whether its disk is mounted", s.From)
	}
	return nil, nil, err
}

// findObject is find for the key of one object. It returns no entry if there is none.
func (s Source) findObject(ctx context.Context) (Place, []Entry, error) {
	if !strings.Contains(s.From[len(s3Scheme):], "/") || strings.HasSuffix(s.From, "/") {
		return nil, nil, nil
	}
	place, name, err := OpenObject(s.From, s.Options)
	if err != nil {
		return nil, nil, err
	}
	content, _, err := place.Get(ctx, name)
	if err == nil {
		return place, []Entry{{Name: name}}, content.Close()
	}
	place.Close()
	if answer, ok := errors.AsType[minio.ErrorResponse](err); ok && answer.StatusCode == http.StatusNotFound {
		err = nil
	}
	return nil, nil, err
}

// choose returns the newest whole backup. Only a fault of the file itself leads to an older one: a wrong key or
// a failing network must not cost a day of messages. A cluster whose last backup is empty was probably started
// after the loss, so its backups come last.
func (s Source) choose(ctx context.Context, place Place, entries []Entry, log *slog.Logger) (name string, _ Description, _ error) {
	var empty Description // the newest such backup
	skipped := map[string]bool{}
	for _, e := range slices.Backward(entries) {
		if skipped[e.Cluster] {
			continue
		}
		d, damage, err := s.check(ctx, place, e.Name)
		switch {
		case err != nil:
			return "", d, fmt.Errorf("%s: %w", place.Path(e.Name), err)
		case e.Cluster == "" && damage != nil:
			return "", d, fmt.Errorf("%s: %w", place.Path(e.Name), damage)
		case e.Cluster == "":
			return e.Name, d, nil
		case damage != nil:
			log.Warn("skipping a backup that is not whole", "file", e.File, "err", damage)
		case d.LacksMessages && !d.Database:
			log.Warn("skipping a backup that is not whole", "file", e.File, "err", d.Lack())
		case d.StoreBytes > 0 || d.APIKeys+d.Bans+d.BlockLists+d.GroupRules > 0:
			return e.Name, d, nil
		default:
			log.Info("this backup is of an empty cluster; looking for one of another cluster", "file", e.File)
			if skipped[e.Cluster] = true; name == "" {
				name, empty = e.Name, d
			}
		}
	}
	if name == "" {
		return "", empty, fmt.Errorf("none of the %d backups in %s is whole", len(entries), s.From)
	}
	return name, empty, nil
}

// check tells damage of a file from an error that keeps it from being read.
func (s Source) check(ctx context.Context, place Place, name string) (d Description, damage, err error) {
	file, _, err := place.Get(ctx, name)
	if err != nil {
		return d, nil, err
	}
	defer file.Close()
	d, err = check(file, s.identities)
	if _, unread := errors.AsType[unreadable](err); unread || errors.Is(err, wire.ErrNewer) {
		return d, nil, err
	}
	return d, err, nil
}
