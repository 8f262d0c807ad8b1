package server

import (
	"net/http"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/admin"
)

const maxPiecesInCall = 250

// appendPieces appends to many messages at once, so that they share the store's writes.
func appendPieces(r *request, q *admin.PiecesRequest) (admin.PieceResults, error) {
	r.note("tenant", r.in, "count", len(q.Pieces))
	if len(q.Pieces) == 0 || len(q.Pieces) > maxPiecesInCall {
		return admin.PieceResults{}, badRequest(`field "pieces" has %d items: want 1 to %d`, len(q.Pieces), maxPiecesInCall)
	}
	failures := make([]error, len(q.Pieces))
	var wg sync.WaitGroup
	for i := range q.Pieces {
		wg.Go(func() { failures[i] = appendAddressed(r, &q.Pieces[i]) })
	}
	wg.Wait()
	results := make([]admin.PieceResult, len(failures))
	for i, err := range failures {
		if err == nil {
			continue
		}
		refusal := asError(err)
		if refusal.Status.HTTP() >= http.StatusInternalServerError && refusal.Code != wire.Full {
			return admin.PieceResults{}, wire.Errorf(wire.Unknown, "some pieces may be missing, so retry the call: %s", refusal.Text)
		}
		results[i].Error = new(admin.PieceError(refusal.Body().Error))
	}
	return admin.PieceResults{Results: results}, nil
}

// appendAddressed runs in several goroutines, so it must not change r.
func appendAddressed(r *request, p *admin.AddressedPiece) error {
	from, err := clientID(`field "from"`, r.in, p.From)
	switch {
	case err != nil:
		return err
	case from.User() != from.ID:
		return badRequest(`field "from": %q names a device`, from.ID)
	case p.Kind != wire.ToUser && p.Kind != wire.ToGroup:
		return badRequest(`field "kind": want user or group`)
	}
	if err := p.Kind.ValidateTo(p.To); err != nil {
		return badRequest(`field "to": %v`, err)
	}
	of := admin.ConversationRef{Tenant: r.in, User: p.From, Kind: p.Kind, With: p.To}
	_, err = appendPiece(r, storedMessage{of: of, seq: p.Seq}, &p.Append)
	return err
}
