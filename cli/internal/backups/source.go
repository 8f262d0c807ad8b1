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
	"regexp"
	"slices"
	"strings"
	"time"

	"filippo.io/age"
	"github.com/minio/minio-go/v7"

	"imroute/mesh/wire"
)

// Source is what "node start --restore-from" names: a place with automatic backups, those of one cluster as
// PLACE/imroute-CLUSTER, or one backup. Nothing is read before Open, so the place and the key may be gone at later starts.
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
	if err := checkOneCluster(ctx, place, entries); err != nil {
		return nil, err
	}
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
		"`imctl backup check` shows whether that backup is complete, and what it contains", place.Path(name), len(newer), newer[len(newer)-1].File)}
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
	from, cluster := splitCluster(s.From)
	place, err := Open(from, s.Options)
	if err != nil {
		return nil, nil, err
	}
	entries, listErr := List(ctx, place, cluster)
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

var clusterSuffix = regexp.MustCompile(`^(.+)[/\\]` + namePrefix + `([0-9a-f]{16})$`)

// splitCluster divides PLACE/imroute-CLUSTER. Any other name, and a folder of that name, is a place.
func splitCluster(from string) (place, cluster string) {
	m := clusterSuffix.FindStringSubmatch(from)
	if _, err := os.Stat(from); m == nil || !IsS3(from) && err == nil {
		return from, ""
	}
	return m[1], m[2]
}

// checkOneCluster refuses automatic backups of several clusters. The newest may be that of a rehearsal, or of a
// cluster that was started by mistake after the loss.
func checkOneCluster(ctx context.Context, place Place, entries []Entry) error {
	var clusters, choices []string
	for _, e := range slices.Backward(entries) {
		if e.Cluster != "" && !slices.Contains(clusters, e.Cluster) {
			clusters = append(clusters, e.Cluster)
			choices = append(choices, fmt.Sprintf("%s (last backup %s)", place.Path(namePrefix+e.Cluster), e.Made.Format(time.RFC3339)))
		}
	}
	if len(clusters) > 1 {
		return fmt.Errorf("the place has backups of %d clusters, so name one backup, or one of these: %s", len(clusters), strings.Join(choices, ", "))
	}
	if len(clusters) == 0 {
		return nil
	}
	forked, err := isForked(ctx, place, clusters[0])
	if forked {
		return fmt.Errorf("a copied or recovered data folder has made some of these backups, as %s says, so name one backup: "+
			"`imctl backup list` shows them", place.Path(forkName(clusters[0])))
	}
	return err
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
// a failing network must not cost a day of messages.
func (s Source) choose(ctx context.Context, place Place, entries []Entry, log *slog.Logger) (name string, _ Description, _ error) {
	for _, e := range slices.Backward(entries) {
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
		default:
			return e.Name, d, nil
		}
	}
	return "", Description{}, fmt.Errorf("none of the %d backups in %s is complete", len(entries), s.From)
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
