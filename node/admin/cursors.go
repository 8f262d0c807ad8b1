package admin

// FeedCursor is a position of the feed that the cluster keeps under a name.
type FeedCursor struct {
	Position *uint64 `json:"position,omitzero,string"` // a next or an at of the feed; absent if none is saved
}
