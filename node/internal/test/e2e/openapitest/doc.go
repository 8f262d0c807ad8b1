// Package openapitest covers the clients that are generated from openapi.yaml as the manual says.
// The back ends in testdata/openapi use them against real nodes. A proxy adds fields and values to all that the
// nodes send, as a later release may.
package openapitest
