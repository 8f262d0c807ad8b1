// Package talk is not for users. It has the commands of imctl that act as a client.
package talk
