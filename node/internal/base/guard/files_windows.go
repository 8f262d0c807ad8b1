package guard

// fileLimit: Windows has no such limit on sockets.
func fileLimit() (int, bool) { return 0, false }
