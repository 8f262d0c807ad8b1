// Package web is not for users. It serves browsers. The WebSocket port of a node has the JavaScript
// client with its types and, in development mode, a chat page. The admin port has the console for
// operators.
//
// The sources of the client are in sdk, and "make sdk" joins them into imroute.js.
//
// The client knows the codes of mesh/wire, and a test compares them. The pages load nothing from
// other hosts and have a strict Content-Security-Policy. Outside development mode the WebSocket
// port serves only the client. The gateway decides who may open a WebSocket.
package web
