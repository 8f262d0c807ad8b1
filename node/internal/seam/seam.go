// Package seam completes the released interfaces between the parts of a node.
//
// A released interface cannot get more methods, because programs may implement it. So each one has
// an interface here with what our own implementation has gained since, and a function that adapts
// the released one. The implementation declares
//
//	var _ seam.Session = (*Session)(nil)
//
// so that renaming one of these methods breaks the build. For another implementation, the adapter
// uses the methods that it has, and defaults for the rest.
//
// This package does not grow: a part that needs more of another gets a typed method or a Config field.
// A part never looks a method up by itself.
// TestNoMethodIsLookedUp in package cli checks that. The admin API's interfaces are in adminseam.
package seam

// Or returns v as an I, or absent if it is none.
func Or[I any](v any, absent I) I {
	if has, ok := v.(I); ok {
		return has
	}
	return absent
}
