package admin

import "context"

// FilterPage is a part of a tenant's MQTT subscriptions, ordered by the position of their wildcards.
// Subscriptions that name a group are in the list of groups instead.
type FilterPage struct {
	Filters []FilterRow `json:"filters"`
	Next    string      `json:"next"`   // cursor of the next page; empty: this was the last
	Errors  []NodeError `json:"errors"` // nodes that did not answer; not counted
}

// FilterRow is a filter or a shared subscription that connected clients have.
type FilterRow struct {
	Filter      string   `json:"filter"` // a long part appears as # and its hash
	Tenant      string   `json:"tenant"`
	Nodes       []string `json:"nodes"` // with subscribers, or with subscribers a moment ago
	Subscribers uint32   `json:"subscribers"`
	// the row has the members of a shared subscription that get its messages from the store
	Persistent bool `json:"persistent"`
}

// Filters returns a page of the filters and shared subscriptions of a tenant's MQTT clients.
func (c *Client) Filters(ctx context.Context, q GroupQuery) (FilterPage, error) {
	return get[FilterPage](ctx, c, pagePath("/v1/filters", q))
}

// StoredSession is the persistent session of an MQTT client.
type StoredSession struct {
	Subscriptions uint32 `json:"subscriptions"`
	Queued        uint64 `json:"queued,string"`  // messages that the client has not acknowledged
	Bytes         uint64 `json:"bytes,string"`   // of these messages
	Dropped       uint64 `json:"dropped,string"` // messages that found the queue full
}
