// Package conformance covers the standards MQTT 3.1.1 and 5.0, and the clients that people use.
//
// Each check names the statements that it shows, and runs with clients on two nodes.
// TestEveryStatementIsCovered fails for a statement that has neither a check nor a line in
// README.md.
package conformance
