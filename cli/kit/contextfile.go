package kit

import (
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"imroute/cli/internal/owner"
	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/textfile"
)

// ClusterContext is what imctl remembers of a cluster, so that commands need no flags.
type ClusterContext struct {
	Name    string   `json:"name"`              // the cluster's id unless the user chose a name
	Cluster string   `json:"cluster,omitempty"` // the cluster's id
	Admin   []string `json:"admin,omitempty"`   // admin addresses, newest first
	Client  []string `json:"client,omitempty"`  // client addresses, newest first
	Token   string   `json:"token,omitempty"`   // for the admin API; else the first of TokenFiles has it
	CA      string   `json:"ca,omitempty"`      // file with the certificate authority of the admin API
	Dev     bool     `json:"dev,omitempty"`     // the cluster runs in development mode and needs no tokens
	Data    string   `json:"data,omitempty"`    // the data folder of "imctl dev"
	Before  string   `json:"before,omitempty"`  // the context to use again when this "imctl dev" ends

	// TokenFiles are in the data folders of this machine's nodes, newest first. A node replaces its
	// token now and then, and deletes it when it leaves.
	TokenFiles []string `json:"token_files,omitempty"`
	moreTokens []string // of TokenFiles, besides Token
}

// readTokens reads the files that are still there.
func (c *ClusterContext) readTokens() {
	for _, path := range c.TokenFiles {
		token, err := ReadSecret(path)
		switch {
		case err != nil:
		case c.Token == "":
			c.Token = token
		default:
			c.moreTokens = append(c.moreTokens, token)
		}
	}
}

// ContextFile is the content of the context file: the known clusters, and the one that commands use
// by default.
type ContextFile struct {
	Version  int              `json:"version"`
	Current  string           `json:"current,omitempty"` // the Name of a context
	Contexts []ClusterContext `json:"contexts"`
}

// contextVersion is the version of the context file in all releases so far.
const contextVersion = 1

// maxContextAddrs bounds the addresses per cluster. The oldest are dropped.
const maxContextAddrs = 16

// contextLockWait is how long one writer waits for another.
const contextLockWait = 5 * time.Second

// ContextPath is the path of the context file; "" if there is no configuration folder.
func (a *App) ContextPath() string {
	if p := a.Env("IMCTL_CONTEXT"); p != "" {
		return p
	}
	if a.IO.UserConfigDir == "" {
		return ""
	}
	return filepath.Join(a.IO.UserConfigDir, "imroute", "context.json")
}

// currentContext returns the current cluster, or the one that has all of these admin addresses. It
// is empty if nothing is remembered.
func (a *App) currentContext(at ...string) (c ClusterContext, err error) {
	f, err := ReadContextFile(a.ContextPath())
	i := f.Find(f.Current)
	if len(at) > 0 && (i < 0 || !f.Contexts[i].has(at)) {
		if other := slices.IndexFunc(f.Contexts, func(c ClusterContext) bool { return c.has(at) }); other >= 0 {
			i = other
		}
	}
	if i >= 0 {
		c = f.Contexts[i]
		c.readTokens()
	}
	return c, err
}

// has tells whether all of these are admin addresses of the cluster.
func (c *ClusterContext) has(addrs []string) bool {
	return !slices.ContainsFunc(addrs, func(s string) bool { return !slices.Contains(c.Admin, s) })
}

// ReadContextFile returns an empty ContextFile if the file does not exist, or if path is empty.
func ReadContextFile(path string) (ContextFile, error) {
	b, err := ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return ContextFile{Version: contextVersion}, nil
	}
	if err != nil {
		return ContextFile{}, Fail("context", "name another file with IMCTL_CONTEXT, or use --addr", "cannot read the context file: %w", err)
	}
	var head struct{ Version int } // read first: a newer program may have changed all other fields
	if json.Unmarshal(b, &head) == nil && head.Version > contextVersion {
		return ContextFile{}, Fail("context", "until then, name another file with IMCTL_CONTEXT",
			"the context file %s was %w (the file has version %d, this program reads %d)",
			path, wire.ErrNewer, head.Version, contextVersion)
	}
	f, err := parseContextFile(b)
	if err != nil {
		return ContextFile{}, Fail("context", "remove it, or name another one with IMCTL_CONTEXT", "the context file %s is damaged: %w", path, err)
	}
	return f, nil
}

func parseContextFile(b []byte) (ContextFile, error) {
	var f ContextFile
	if err := textfile.UnmarshalJSON(b, &f); err != nil {
		return ContextFile{}, err
	}
	if f.Version != contextVersion {
		return ContextFile{}, fmt.Errorf("version %d is unknown; this program understands version %d", f.Version, contextVersion)
	}
	for _, c := range f.Contexts {
		if c.Name == "" {
			return ContextFile{}, errors.New("an entry has no name")
		}
	}
	return f, nil
}

// Find returns the index of the context with that name, or of the only one whose cluster id begins
// with name; else -1.
func (f *ContextFile) Find(name string) int {
	byID := -1
	for i, c := range f.Contexts {
		if c.Name == name {
			return i
		}
		if name != "" && strings.HasPrefix(c.Cluster, name) {
			if byID >= 0 {
				return -1
			}
			byID = i
		}
	}
	return byID
}

// Merge adds what is newly known of a cluster and makes it the current one. Two entries with the
// same cluster id are the same cluster.
func (f *ContextFile) Merge(c ClusterContext) {
	i := slices.IndexFunc(f.Contexts, func(o ClusterContext) bool {
		if c.Cluster != "" && o.Cluster != "" {
			return c.Cluster == o.Cluster
		}
		return c.Name != "" && c.Name == o.Name
	})
	if i < 0 {
		name := cmp.Or(c.Name, c.Cluster)
		f.Forget(name) // one name, another cluster: the new one replaces the old
		f.Contexts = append(f.Contexts, ClusterContext{Name: name, Before: c.Before})
		i = len(f.Contexts) - 1
	}
	o := &f.Contexts[i]
	o.Admin, o.Client, o.TokenFiles = front(o.Admin, c.Admin), front(o.Client, c.Client), front(o.TokenFiles, c.TokenFiles)
	o.Dev, o.Cluster, o.Token = c.Dev, cmp.Or(c.Cluster, o.Cluster), cmp.Or(c.Token, o.Token)
	o.CA, o.Data = cmp.Or(c.CA, o.CA), cmp.Or(c.Data, o.Data)
	f.Current = o.Name
}

// front puts new addresses before the old ones, without duplicates, and drops the oldest.
func front(old, now []string) (out []string) {
	for _, a := range slices.Concat(now, old) {
		if !slices.Contains(out, a) {
			out = append(out, a)
		}
	}
	return out[:min(len(out), maxContextAddrs)]
}

// UpdateContext changes the context file under a lock and replaces it atomically.
func (a *App) UpdateContext(change func(*ContextFile) error) error {
	path := a.ContextPath()
	if path == "" {
		return Fail("context", "name one with IMCTL_CONTEXT", "there is no folder for the context file")
	}
	// Root shares this file with a service. If its owner cannot be restored, the service logs it and still runs.
	defer owner.Of(path).Restore()
	defer owner.Of(path + ".lock").Restore()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return Fail("context", "name another file with IMCTL_CONTEXT", "cannot make the folder of the context file: %w", err)
	}
	unlock, err := LockFile(path+".lock", contextLockWait)
	if errors.Is(err, datadir.ErrLocked) {
		return Fail("context", "another imctl is writing the file: try again", "cannot lock the context file: %w", err)
	}
	if err != nil {
		return Fail("context", "name another file with IMCTL_CONTEXT", "cannot create a file next to the context file: %w", err)
	}
	defer unlock()
	f, err := ReadContextFile(path)
	if err != nil {
		return err
	}
	if err := change(&f); err != nil {
		return err
	}
	b, err := textfile.MarshalJSON(f, jsontext.WithIndent("  "))
	if err != nil {
		return Fail("context", "", "cannot write the context file: %w", err)
	}
	if err := datadir.WriteFileAtomic(path, append(b, '\n'), 0o600); err != nil {
		return Fail("context", "name another file with IMCTL_CONTEXT", "cannot write the context file: %w", err)
	}
	return nil
}

// Forget removes the context of that name. If it was the current one, no other takes its place: a
// silent switch to another cluster would be a surprise.
func (f *ContextFile) Forget(name string) {
	f.Contexts = slices.DeleteFunc(f.Contexts, func(c ClusterContext) bool { return c.Name == name })
	if f.Current == name {
		f.Current = ""
	}
}
