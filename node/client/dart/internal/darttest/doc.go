// Package darttest runs the SDK for Dart against real nodes: the scenarios on the VM and in Chromium,
// its own checks, the example, a project outside the checkout, and one room with all SDKs.
package darttest
