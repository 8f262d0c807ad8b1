package store

import (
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

// FindReply returns the reply that an id has committed for a message.
func FindReply(ask Asking, id wire.ClientID, m *handover.MessageName, now time.Time) (handover.StateResult, error) {
	if m.Key == 0 || m.At != 0 {
		reply, done, err := ReadReceipt(ask, id, ReceiptOf(m, now))
		return handover.StateResult{Value: reply, Done: done}, err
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
	rows, err := ReadNamedIDRows(ask, names...)
	var saved handover.StateResult // the commit's receipt may be in a later period
	for i, row := range rows {
		switch hasDigest := i < len(names)/len(forms); {
		case row == nil:
		case !hasDigest:
			return handover.StateResult{Value: row.Value, Done: true}, nil
		case ^m.Digest == binary.BigEndian.Uint64(row.Value):
			saved.Unanswered = true
		case m.Digest != 0 && m.Digest != binary.BigEndian.Uint64(row.Value):
			return handover.StateResult{KeyReused: true}, nil
		default:
			return handover.StateResult{Value: row.Value[digestBytes:], Done: true}, nil
		}
	}
	return saved, err
}
