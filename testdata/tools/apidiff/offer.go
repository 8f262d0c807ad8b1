package main

// offer says which names of a module are for its users. Packages have their relative paths.
type offer struct {
	packages map[string][]string // the offered names; nil: all exported ones that are not plumbing
	plumbing map[string][]string // reachable only for other parts of the module: Name or Type.Member
}

var imroute = offer{
	packages: map[string][]string{
		"./node":         nil,
		"./node/admin":   nil,
		"./node/auth":    nil,
		"./node/client":  nil,
		"./node/durable": nil,
		"./node/guest":   nil,
		"./node/hold":    nil,
		"./node/local":   nil,
		"./node/passwd":  nil,
		"./node/tracing": nil,
		"./node/webhook": nil,
		"./node/member":  {"ErrDisk", "ErrRemoved", "ErrRestart", "ErrStartOver"},
	},
	plumbing: map[string][]string{
		"./node":                          {"internalCalls", "internalConfig"},
		"./node/internal/cluster":         {"Discover.Listen", "Discover.Choose", "Discover.Seeks", "Discover.Validate", "Timings.OrDefaults", "Timings.Validate"},
		"./node/internal/gateway":         {"Limiting.Validate", "Limits.Validate"},
		"./node/internal/telemetry/trace": {"Export.CertificateFiles"},
		"./node/client":                   {"Config.Holder", "TimeoutOf"},
	},
}
