package refusal

import "imroute/mesh/wire"

// UpgradeHint is the remedy for a call that the cluster's feature level does not allow.
const UpgradeHint = "once all nodes run this version, run `imctl cluster upgrade`"

// BelowLevel refuses a call that needs a higher feature level. lack says what the cluster cannot do yet.
func BelowLevel(code wire.Code, lack string) *wire.Error {
	return &wire.Error{Code: code, Text: lack + ": " + UpgradeHint}
}
