// Package kit is not for users. It has what the commands of imctl share: streams, output, the
// context file, errors and logins.
package kit
