package store

// Weight is what a change counts against MaxReply. It is at least what the tables of package postgres
// attribute as its size, so a query that counts those finds everything that fits.
func Weight(c *Change) int { return max(Size(c), 100+len(c.Payload)) }

// Fit returns the first of some changes that fit into a Reply. All stores end their replies there.
func Fit(changes []Change) []Change {
	size := 0
	for i := range changes {
		if size >= MaxReply {
			return changes[:i]
		}
		size += Weight(&changes[i])
	}
	return changes
}
