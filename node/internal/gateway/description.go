package gateway

import "imroute/mesh/wire"

// holderTexts is what a holder has told operators about its id. A session has none until it does.
type holderTexts struct {
	description string
	reason      string // for its release
}

// noteTexts keeps those of the texts that are not empty.
func (h *move) noteTexts(description, reason string) {
	if h.texts == nil && description+reason != "" {
		h.texts = new(holderTexts)
	}
	if description != "" {
		h.texts.description = wire.Printable(description, wire.MaxDescription)
	}
	if reason != "" {
		h.texts.reason = wire.Printable(reason, wire.MaxDescription)
	}
}

func (h *move) told() holderTexts {
	if h.texts == nil {
		return holderTexts{}
	}
	return *h.texts
}
