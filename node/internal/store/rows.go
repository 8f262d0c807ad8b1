package store

// Rows is how a store writes the changes of a Txn. Each method gets Txn.Fresh[i] and i, and
// writes what that kind needs beyond the change itself and the Txn's rows.
type Rows interface {
	AddMessage(c *Change, i int) error
	AddRecall(c *Change, i int) error
	// AddMark writes nothing more, so it serves every change that no index has.
	AddMark(c *Change, i int) error
	AddJoin(c *Change, i int) error
	AddLeave(c *Change, i int) error
	AddForget(c *Change, i int) error
	AddErase(c *Change, i int) error
	// AddRevision lists a change in its conversation, as AddRecall does.
	AddRevision(c *Change, i int) error
}

// HasRow reports whether a store writes a change of Txn.Fresh.
func HasRow(c *Change) bool { return c.Kind != 0 && !kinds[c.Kind].Transient }

// IsGap reports whether a change of a feed only stands for changes up to its position that have no row.
func IsGap(c *Change) bool { return c.Kind == 0 && c.Time.IsZero() }

// WriteChanges calls the method of rows for each change of Txn.Fresh, in their order.
func WriteChanges(rows Rows, fresh []Change) error {
	for i := range fresh {
		c := &fresh[i]
		if !HasRow(c) {
			continue
		}
		if err := kinds[c.Kind].write(rows, c, i); err != nil {
			return err
		}
	}
	return nil
}
