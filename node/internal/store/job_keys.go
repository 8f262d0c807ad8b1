package store

import (
	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// A message with a key is the only message of a sender whose number is derived from that key. In a chat, the number
// depends on the author alone, the message's counter is 1, and a retry counts as the first message whatever it contains.
//
// For a job that would hide another call. So its key belongs to one recipient, and its counter is the wire.Digest of its
// content. The sender's row keeps the counter, so the comparison also works after an edit, a recall or a deletion.
//
// A job may be stored under either of two numbers, and the rule looks under both:
//
//   - Plain is the number that the key has in a chat. Releases up to 0.10.0 stored all jobs under it, with the counter 1.
//     A client's job still gets it if it is free, because the client recognizes its own message by that number.
//   - Scoped also depends on the recipient. It is the same for all servers and back ends.

// JobKey has both numbers of a job's key. It belongs to Format11.
type JobKey struct {
	Plain  uint64 `cbor:"1,keyasint"`
	Scoped uint64 `cbor:"2,keyasint"`
}

// SendID is the id under which a sender stores a message.
type SendID struct {
	wire.MessageID
	Job *JobKey // nil unless the message is a job with a key
	// Queueing is what the sender's node knows, in case that the message is a job. The coordinator completes it.
	Queueing Queueing
}

// AnyContent stands for a digest that matches every other one.
const AnyContent = 1

// Job describes a direct message with a key, which the rule for jobs applies to.
type Job struct {
	Tenant, To string
	Key        uint64 // as the sender gave it
	Plain      uint64 // see JobKey
	Digest     uint64 // or AnyContent, to find the message
	Shared     bool   // the sender is a server or a back end, in its own name
	KeepsPlain bool   // the sender may be a chat client, which needs the plain number
}

// ID returns the id of the job.
func (j Job) ID() SendID {
	owned := j.Plain
	if j.Shared {
		owned = wire.Sender(wire.ClientID{Tenant: j.Tenant, ID: handover.StoredSender}, j.Key)
	}
	id := SendID{MessageID: handover.JobID(wire.ClientID{Tenant: j.Tenant, ID: j.To}, owned, j.Digest)}
	id.Job, id.Queueing = &JobKey{Plain: j.Plain, Scoped: id.Instance}, Queueing{Key: owned, Digest: j.Digest}
	if j.KeepsPlain {
		id.Instance = j.Plain
	}
	return id
}

// LatestOf is the key in Txn.Sent for the latest message of a sender, whatever its counter.
func LatestOf(sender uint64) wire.MessageID { return wire.MessageID{Instance: sender} }

func (d *Txn[K]) needJobKey(key *JobKey) {
	for _, sender := range [...]uint64{key.Plain, key.Scoped} {
		d.Senders[sender], d.Sent[LatestOf(sender)] = Latest{}, nil
	}
}

// repeatOfJob returns the answer to a job whose key has been used for its recipient.
func (d *Txn[K]) repeatOfJob(o *Op) (_ Answer, isRepeat bool) {
	for _, sender := range [...]uint64{o.JobKey.Scoped, o.JobKey.Plain} {
		digest, c := d.Senders[sender].ID, d.Sent[LatestOf(sender)]
		matches := digest == o.ID || digest == AnyContent || o.ID == AnyContent
		switch {
		case digest == 0, c != nil && c.To != o.To: // the key is unused, or its plain number names a message to somebody else
		case !matches:
			return Answer{Code: wire.BadRequest}, true
		case c == nil:
			return Answer{Code: wire.Gone}, true
		default:
			return Answer{wire.Stored, c.Seq, c.At}, true
		}
	}
	return Answer{}, false
}

func (d *Txn[K]) sendJob(o *Op) Answer {
	if answer, isRepeat := d.repeatOfJob(o); isRepeat {
		return answer
	}
	job := *o
	if job.JobKey = nil; d.Senders[job.Sender].ID != 0 {
		job.Sender = o.JobKey.Scoped
	}
	return d.sendChat(&job)
}
