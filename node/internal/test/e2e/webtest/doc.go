// Package webtest tests the JavaScript SDK, the console and the chat page against whole nodes, in Node.js and in
// browsers.
package webtest
