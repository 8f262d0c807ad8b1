// Package bench is not for users. It is imctl's load generator. It drives a cluster through the
// public SDK (node/client), as an application would, or any broker through MQTT.
//
// What it promises:
//
//   - Without acknowledgements, messages run as fast as possible, with a bounded number in flight
//     per recipient, or at a fixed rate (an open loop). Latency then counts from the time at which
//     a message was due, so a cluster that stalls is charged for all messages of that time.
//     Acknowledged messages run in a closed loop.
//   - Every message carries its sender and a number. Recipients count lost, duplicated and
//     reordered messages over the whole run. Rates, latencies and CPU time are those of the
//     measured time.
//   - The fields and units of [Result] are those of measurements of other systems, so ratios are
//     possible. Absolute figures of different machines cannot be compared.
//   - Every run is bounded in time and memory. If its context ends early, it returns what was
//     measured.
//
// Package dev starts the clusters. CPU time and memory of processes are known on Linux only, and
// are 0 elsewhere. The SDK drops messages that the cluster delivers twice within its window, so
// "duplicated" counts what an application would see twice.
package bench
