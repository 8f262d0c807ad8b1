// Package certificatetest tests how nodes announce certificates that expire.
package certificatetest
