// Package jvmtest runs the SDK for the JVM against real nodes: the scenarios, the JUnit classes
// named *IT, the example in several instances, and projects outside the checkout. It also checks
// that the guides show the code that Maven compiles.
package jvmtest
