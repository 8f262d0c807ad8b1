package admin

import "imroute/mesh/wire"

// PiecesRequest appends to several open messages, in no particular order.
type PiecesRequest struct {
	Pieces []AddressedPiece `json:"pieces"` // at most 250
}

// AddressedPiece is an AppendRequest with the message that it is for.
type AddressedPiece struct {
	From   string        `json:"from"` // the user who appends
	Kind   wire.Kind     `json:"kind"` // user or group
	To     string        `json:"to"`   // the other user, or the group
	Seq    uint64        `json:"seq,string"`
	Append AppendRequest `json:"append"`
}

// PieceResults answers a PiecesRequest.
type PieceResults struct {
	Results []PieceResult `json:"results"` // in the order of the pieces
}

// PieceResult is empty if the piece is stored.
type PieceResult struct {
	Error *PieceError `json:"error,omitzero"`
}

// PieceError is the error that a call for this piece alone would have returned.
type PieceError struct {
	Code    wire.Code `json:"code"`
	Reason  Status    `json:"reason"`
	Message string    `json:"message"`
	Hint    string    `json:"hint,omitempty"`
}
