package mqttstate

import (
	"encoding/base64"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
)

// A session shuts out the commands of former connections, but most publishers have none. So a connection
// leaves a fence with its first publish. It is needed only while earlier ops can still be on their way.

// FenceMemory is how long a fence stands. A node gives up on an op much earlier.
const FenceMemory = 2 * time.Minute

// Connection is the one that has brought a Publish.
type Connection struct {
	Owner   Owner      `cbor:"1,keyasint"`
	Cluster uint64     `cbor:"2,keyasint"`
	Epoch   wire.Epoch `cbor:"3,keyasint"`
	// First says that the connection may have no fence yet.
	First bool `cbor:"4,keyasint,omitempty"`
	// Halts says that the client will repeat this message if there is no space. None of the connection's
	// later ones is stored then.
	Halts bool `cbor:"5,keyasint,omitempty"`
}

// fence is the row that shuts out a client's connections before Epoch.
type fence struct {
	Client  string     `cbor:"1,keyasint"` // see fenceName
	Cluster uint64     `cbor:"2,keyasint"`
	Epoch   wire.Epoch `cbor:"3,keyasint"`
	Halted  bool       `cbor:"4,keyasint,omitempty"` // that of Epoch is shut out too

	at uint64
}

// fences has the rows.
type fences struct {
	all    []*fence          // the oldest first
	latest map[string]*fence // by client
}

// fenceName is a digest, so that no row has to go when a user is deleted.
func fenceName(client wire.ClientID) string {
	return base64.RawStdEncoding.EncodeToString(digest(client.Tenant + "\x00" + client.ID))
}

func (f *fences) add(one *fence) {
	if f.latest == nil {
		f.latest = map[string]*fence{}
	}
	f.all, f.latest[one.Client] = append(f.all, one), one
}

// before reports whether some fence is from before a time.
func (f *fences) before(cutoff time.Time) bool {
	return len(f.all) > 0 && int64(f.all[0].at/1000) < cutoff.UnixMilli()
}

// shutsOut reports whether a connection may store nothing more. f may be nil.
func (f *fence) shutsOut(c *Connection) bool {
	return f != nil && f.Cluster == c.Cluster && (f.Epoch > c.Epoch || f.Epoch == c.Epoch && f.Halted)
}

// hasOpened reports whether an Open with a will is a repeat. It is false without Decisions.OpensOnce. f may be nil.
//
// A node repeats an Open whose answer is lost. By then the writer may have sent the will and deleted the session,
// but the fence of the first Open still stands. A publish raises the same fence, but a connection with a will
// publishes nothing before its Open.
func (b *batch) hasOpened(f *fence, c *Connection) bool {
	return b.revised() && b.decisions.opensOnce && f != nil && f.Cluster == c.Cluster && f.Epoch == c.Epoch
}

// raise lets a fence reach up to a connection.
func (b *batch) raise(name string, c *Connection, halted bool) {
	f := b.fences.latest[name]
	if f.shutsOut(c) || f != nil && f.Cluster == c.Cluster && f.Epoch == c.Epoch && !halted {
		return
	}
	f = &fence{Client: name, Cluster: c.Cluster, Epoch: c.Epoch, Halted: halted, at: b.next()}
	b.fences.add(f)
	b.set(key(rowFence, f.at), f)
}

// publishFenced is publish, unless a later connection or a refusal has come first.
func (b *batch) publishFenced(op *Op, s *session, c *Publish) Answer {
	if c.From == nil || !b.revised() {
		return b.publish(op, s, c)
	}
	name := fenceName(op.Client)
	if b.fences.latest[name].shutsOut(c.From) {
		return Answer{Code: wire.NotOwner}
	}
	// The connection has found no session, or could not look. One that is there now must not send its will later.
	former := b.sessions[op.Client]
	if c.From.First && s == nil && former != nil && former.Cluster == c.From.Cluster && former.Epoch < c.From.Epoch {
		b.meanwhile.claim(allParts)
		b.takeOver(former, true)
	}
	a := b.publish(op, s, c)
	if halted := a.Code == wire.Full && c.From.Halts; halted || a.Code == wire.OK && c.From.First {
		b.raise(name, c.From, halted)
	}
	return a
}

// fencesAtOnce bounds the fences that a Sweep deletes.
const fencesAtOnce = 8192

func (b *batch) sweepFences() {
	cutoff := b.corrections.Cutoff(time.UnixMilli(b.now), FenceMemory)
	for n := 0; n < fencesAtOnce && b.fences.before(cutoff); n++ {
		f := b.fences.all[0]
		b.fences.all[0], b.fences.all = nil, b.fences.all[1:]
		if b.fences.latest[f.Client] == f {
			delete(b.fences.latest, f.Client)
		}
		b.delete(key(rowFence, f.at))
	}
}

// replaced reports whether a Publish that has taken effect before may no longer be its topic's last word.
// It must not get a new position then, by which subscribers would take it for the latest value.
func (b *batch) replaced(op *Op, c *Command) bool {
	m, err := mqttmsg.Decode(c.Publish.Message)
	switch from := c.Publish.From; {
	case err != nil || !m.Retain || len(c.Publish.Only) > 0:
		return false
	case c.Epoch != 0 && !b.sessions[op.Client].heldBy(c.Epoch):
		return true
	case from != nil && b.fences.latest[fenceName(op.Client)].shutsOut(from):
		return true
	}
	now := b.retainedNow(retainedKey(op.Client.Tenant, m.Topic))
	return now == nil && len(m.Payload) > 0 || now != nil && now.From != m.From
}

// retainedNow returns the retained message that a key has at this point of the batch, or nil.
func (b *batch) retainedNow(k []byte) *retained {
	if r, changed := b.retains[string(k)]; changed {
		return r
	}
	if r, known := b.looked[string(k)]; known {
		return r
	}
	found, err := readRetained(b.rows, [][]byte{k})
	if err != nil {
		b.err = err
		return nil
	}
	if b.looked == nil {
		b.looked = map[string]*retained{}
	}
	b.looked[string(k)] = found[0]
	return found[0]
}

// readRetained returns a row for each key, or nil.
func readRetained(rows Rows, keys [][]byte) ([]*retained, error) {
	values, err := rows.Get(keys)
	found := make([]*retained, len(keys))
	for i := 0; i < len(values) && err == nil; i++ {
		if values[i] != nil {
			err = decode(values[i], &found[i])
		}
	}
	return found, err
}
