// Package openapitest generates clients from openapi.yaml as the manual says, and runs the back ends
// in testdata/openapi with them against real nodes. A proxy adds fields and values to all that the
// nodes send, as a later release may.
package openapitest
