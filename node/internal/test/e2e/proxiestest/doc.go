// Package proxiestest covers nodes behind nginx and HAProxy, with the recipes of the manual.
package proxiestest
