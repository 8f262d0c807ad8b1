// Package slotstest tries slots, fenced slots and kinds on real nodes, with a holder that speaks the frames itself.
package slotstest
