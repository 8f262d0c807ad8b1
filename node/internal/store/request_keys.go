package store

import (
	"bytes"
	"encoding/binary"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

// From feature level 18 on, a request with a key comes with the wire.Digest of its content, and its receipt keeps that:
//
//	r class period key d → digest, reply
//
// The rules of the store treat both the name and the value as opaque, so these rows need no later format. A receipt without
// a digest was written by an earlier node or guest, and matches every content.
//
// A handler may save its state before it has a reply. That save writes a receipt with the inverse of the digest, so that no
// retry changes the state again. A commit of the same request replaces it.
//
// A caller may give up on a request, and store it as a job with the same key. Invariant: an id of a kind gets either a receipt
// or a job's record under one key. A job that finds a receipt is not stored, and a request that finds a record is not committed.
const (
	receiptWithDigest = 'd'
	digestBytes       = 8
)

// ReplyToStore returns the value of the receipt that ReceiptOf names.
func ReplyToStore(m *handover.MessageName, reply []byte) []byte {
	if m.Key == 0 || m.Digest == 0 {
		return reply
	}
	digest := m.Digest
	if m.Unanswered {
		digest = ^digest
	}
	return append(binary.BigEndian.AppendUint64(make([]byte, 0, digestBytes+len(reply)), digest), reply...)
}

// LookForRequest makes a job with a key depend on the receipts of requests, if the recipient is an id of a kind.
func (q *Queueing) LookForRequest(now time.Time) {
	if q.OfKind && q.Key != 0 {
		q.Period = periodAt(byKey, now)
	}
}

// receiptKeys returns the rows that may have the receipt of a request with the key of a job.
func (q *Queueing) receiptKeys() [][]byte {
	if q.Period == 0 {
		return nil
	}
	r := ReceiptOf(&handover.MessageName{Key: q.Key, Digest: q.Digest, Suspect: true}, time.Time{})
	r.Period = q.Period
	return r.keys()
}

// answerAfterRequest takes a job for done if a request with its key and content has succeeded. After a declined one, Stored would
// promise work that is never done.
func (q *Queueing) answerAfterRequest(receipt *IDRow) Answer {
	if binary.BigEndian.Uint64(receipt.Value) != q.Digest || bytes.HasPrefix(receipt.Value[digestBytes:], []byte(handover.FaultMark)) {
		return Answer{Code: wire.BadRequest}
	}
	return Answer{Code: wire.Stored}
}

// jobRecordKey returns the row of a job with the key of a request.
func (r *Receipt) jobRecordKey() []byte { return jobRecordKey(binary.BigEndian.Uint64(r.Name)) }

// FindReply returns the reply that an id has committed for a message.
func FindReply(ask Asking, id wire.ClientID, m *handover.MessageName, now time.Time) (handover.StateResult, error) {
	if m.Key == 0 || m.At != 0 {
		return ReadReceipt(ask, id, ReceiptOf(m, now))
	}
	forms := []handover.MessageName{{Key: m.Key, Digest: AnyContent}, {Key: m.Key}}
	if m.FormerKey != 0 {
		forms = append(forms, handover.MessageName{Key: m.FormerKey})
	}
	var names []IDRowName
	for _, form := range forms {
		form.Suspect = true
		for _, key := range ReceiptOf(&form, now).keys() {
			names = append(names, IDRowName{id, key})
		}
	}
	rows, err := ReadNamedIDRows(ask, append(names, IDRowName{id, jobRecordKey(m.Key)})...)
	if err != nil {
		return handover.StateResult{}, err
	}
	result := handover.StateResult{KeyOfJob: rows[len(names)] != nil}
	for i, row := range rows[:len(names)] {
		switch hasDigest := i < len(names)/len(forms); {
		case row == nil:
		case !hasDigest:
			return handover.StateResult{Value: row.Value, Done: true}, nil
		case ^m.Digest == binary.BigEndian.Uint64(row.Value):
			result.Unanswered = true // the commit's receipt may be in a later period
		case m.Digest != 0 && m.Digest != binary.BigEndian.Uint64(row.Value):
			return handover.StateResult{KeyReused: true}, nil
		default:
			return handover.StateResult{Value: row.Value[digestBytes:], Done: true}, nil
		}
	}
	return result, nil
}
