//go:build imroute_nostore

package nostore

// Built reports whether this program is built without the store.
const Built = true
