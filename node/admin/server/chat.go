package server

import (
	"imroute/node/admin"
	"imroute/node/internal/api/chat"
)

// chat returns what answers the calls that are newer than Backend.
func (r *request) chat() (*chat.Calls, error) {
	if calls := chat.CallsOf(r.s.cfg.Chat); calls != nil {
		return calls, nil
	}
	return nil, admin.Errorf(admin.StatusNotFound, "this server does not have this call")
}
