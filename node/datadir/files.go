package datadir

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"

	"imroute/mesh/wire"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// The small files are JSON with a checksum, so that damage is noticed and people can still read
// them: {"crc32c":"…","data":{…}}.
type checked struct {
	Sum  string          `json:"crc32c"`
	Data json.RawMessage `json:"data"`
}

func encode(v any) ([]byte, error) {
	data, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	b, err := json.Marshal(checked{sum(data), data})
	return append(b, '\n'), err
}

func sum(b []byte) string { return fmt.Sprintf("%08x", crc32.Checksum(b, castagnoli)) }

func decode(b []byte, v any) error {
	var c checked
	if err := jsonv2.Unmarshal(b, &c, jsonv2.RejectUnknownMembers(true)); err != nil {
		return err
	}
	if c.Sum != sum(c.Data) {
		return errors.New("its checksum is wrong")
	}
	return json.Unmarshal(c.Data, v) // unknown fields are from a newer version
}

// load reads one of the folder's files into v, and reports whether there is one. cure tells a
// person what to do if the file is damaged.
func (d *Dir) load(name string, v any, cure string) (found bool, err error) {
	path := filepath.Join(d.path, name)
	b, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if err := decode(b, v); err != nil {
		return true, fmt.Errorf("%s is %w: %w; %s", path, ErrDamaged, err, cure)
	}
	return true, nil
}

// save replaces the file that load reads. It returns once the content survives a power loss.
func (d *Dir) save(name string, v any) error {
	b, err := encode(v)
	if err != nil {
		return err
	}
	return d.write(name, b)
}

// rejoin is the advice for a folder without a valid node identity.
const rejoin = "restore the file from a copy. Otherwise " + lastResort

// lastResort is the advice of package raftfsm/raftgroup for a folder that cannot be used.
const lastResort = "keep a copy of the data folder, which may hold the last replica of the data. " +
	"If the other nodes work without this one, remove it, empty its data folder and let it join again as a new member. " +
	"If too few are undamaged, run `imctl raft recover` on those. " +
	"If none is, use `imctl cluster restore` in a new cluster, or see 'Damaged disks' in the manual"

type bootJSON struct {
	Boot wire.Boot `json:"boot"`
	Lock string    `json:"lock,omitempty"` // the lockID of the process that raised the counter
	// That process had an incarnation with this boot, and stopped in order.
	Fenced bool `json:"fenced,omitempty"`
}

func (d *Dir) readBoot() (wire.Boot, error) {
	var b bootJSON
	found, err := d.load(bootFile, &b, rejoin)
	if err == nil && !found { // with a new counter, this start would pass for an earlier one
		err = fmt.Errorf("%w: %s is missing; %s", ErrIncomplete, filepath.Join(d.path, bootFile), rejoin)
	}
	d.sameLock.Store(b.Lock == lockID(d.lock))
	d.upgraded = b.Boot != 0 && b.Lock == "" && lockID(d.lock) != ""
	if b.Fenced {
		d.fenced = b.Boot
	}
	return b.Boot, err
}

// SameLock reports whether the process that raised the boot counter last held the very lock that
// this one holds. So it is this process, or it has ended. The lock of a clone proves nothing about
// the original.
func (d *Dir) SameLock() bool { return d.sameLock.Load() }

// LockID identifies the lock that this process holds. Any other process with the same id has ended, and a copy of the
// folder has another id. It is empty on other systems than Linux.
func (d *Dir) LockID() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return lockID(d.lock)
}

// Upgraded reports whether the folder last ran with release 0.5.0 or an earlier one. Only on Linux can it tell.
func (d *Dir) Upgraded() bool { return d.upgraded }

// NoteFenced records that the incarnation which began with boot has no holders any more, and never
// will. It does nothing if the counter has risen since.
func (d *Dir) NoteFenced(boot wire.Boot) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	b, err := encode(bootJSON{Boot: boot, Lock: lockID(d.lock), Fenced: true})
	if err != nil || boot == 0 || boot != d.boot {
		return err
	}
	return d.writeLocked(bootFile, b)
}

// Fenced returns the boot that the former process has passed to NoteFenced, or 0.
func (d *Dir) Fenced() wire.Boot { return d.fenced }

// LastBoot returns the latest boot, also of an earlier process; 0 if there was none.
func (d *Dir) LastBoot() wire.Boot {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.boot
}

// Boot raises the boot counter by one and returns it, once the new value survives a power loss. It
// never returns the same value twice.
func (d *Dir) Boot() (wire.Boot, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := d.boot + 1
	b, err := encode(bootJSON{Boot: next, Lock: lockID(d.lock)})
	if err != nil {
		return 0, err
	}
	if err := d.writeLocked(bootFile, b); err != nil {
		return 0, err
	}
	d.boot = next
	d.sameLock.Store(true)
	return next, nil
}

// Member is a peer as it was last seen.
type Member struct {
	ID   wire.NodeID   `json:"id"`
	Name string        `json:"name"`
	Mesh string        `json:"mesh"` // advertised address, host:port
	Keys wire.NodeKeys `json:"keys,omitzero"`
	Boot wire.Boot     `json:"boot,omitempty"` // its latest start
	Seen string        `json:"seen,omitempty"` // if Mesh is a name: the IP address and port of the last connection
}

// Members returns the list that SetMembers wrote, or nil. A restarted node finds its peers with it
// before Raft has replayed the log. The list may be out of date.
func (d *Dir) Members() (m []Member, err error) {
	_, err = d.load(membersFile, &m, "delete it and start the node with --name, --join and the address of any member (its own, if it is the only one)")
	return m, err
}

// LostMembers tells whether there is no list of members, not even an empty one. On a node that was
// a member, a missing list means that the file was deleted.
func (d *Dir) LostMembers() bool {
	_, err := os.Stat(filepath.Join(d.path, membersFile))
	return errors.Is(err, os.ErrNotExist)
}

// SetMembers replaces the list of members.
func (d *Dir) SetMembers(m []Member) error { return d.save(membersFile, m) }

// Recovered names the recovery that this node's Raft state descends from. The zero value means that
// the cluster was never recovered.
type Recovered struct {
	Generation uint16 `json:"generation"`        // of new epochs; each recovery raises it
	Mark       uint64 `json:"mark,string"`       // distinguishes recoveries with different peers
	Pending    bool   `json:"pending,omitempty"` // the recovery was interrupted: the node must not start
}

// Recovered returns the value that SetRecovered wrote last.
func (d *Dir) Recovered() (r Recovered, err error) {
	found, err := d.load(recoveredFile, &r, rejoin)
	if found && err == nil && r.Generation == 0 {
		err = fmt.Errorf("%s is %w: a field is missing; %s", filepath.Join(d.path, recoveredFile), ErrDamaged, rejoin)
	}
	return r, err
}

// SetRecovered returns once the value survives a power loss. After a recovery, it no longer matters
// whether the folder is a copy.
func (d *Dir) SetRecovered(r Recovered) error {
	if err := d.save(recoveredFile, r); err != nil || r.Pending {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	// A power cut must not bring back the note that shows a copy.
	if err := errors.Join(d.lock.Truncate(0), d.lock.Sync()); err != nil {
		return err
	}
	return d.begin(note{})
}

// Leaving is how far a node has come with leaving its cluster.
type Leaving string

const (
	Stays       Leaving = ""
	AskedLeave  Leaving = "asked"    // the cluster may not have agreed on the drain yet
	DrainAgreed Leaving = "draining" // the cluster agreed; if the node no longer drains, an operator cancelled it
)

type leavingJSON struct {
	Leaving Leaving `json:"leaving"`
}

// Leaving returns the value that SetLeaving wrote last.
func (d *Dir) Leaving() (Leaving, error) {
	var l leavingJSON
	_, err := d.load(leavingFile, &l, "delete it, and let the node leave again if it should")
	return l.Leaving, err
}

// SetLeaving returns once the value survives a power loss.
func (d *Dir) SetLeaving(l Leaving) error {
	if l == Stays {
		return d.remove(leavingFile)
	}
	return d.save(leavingFile, leavingJSON{l})
}
