// Package faults runs a cluster of real imctl processes under load, causes faults and checks the results.
//
//	c := faults.Start(t, faults.Options{})
//	w := c.Load(t, faults.LoadOptions{})
//	c.Nodes[0].Kill(t)
//	w.AwaitServed(t, faults.Now(), 10*time.Second)
//	c.Nodes[0].Start(t)
//	w.Finish(t) // settles, stops, and runs every checker over the history and the owners' journals
//
// Parts of the package
//
//   - Cluster and Node: processes built from this source, on loopback, with temporary data and
//     short timings. A test can start, stop, kill, suspend and resume them. They end with the test.
//   - Network: a user-space UDP proxy between all nodes. The proxy can block, drop, delay and
//     reorder the packets from one node to another.
//   - Fault: a fault and its expected effects, such as a limit for the recovery time or a log line.
//     Clients must not notice a planned operation (Fault.Orderly, checkServed).
//   - Workload: SDK clients that log in, move, replace each other and send with every kind of
//     acknowledgement. The workload also looks clients up and kicks them. A History records each
//     operation with its real time.
//   - Stored messages (LoadOptions.Writers): checkStored compares what their senders heard with the
//     history at each node, and with what each device got. checkDeleted follows recalls and deleted
//     users, checkRoom the quotas of tenants, checkWebhooks the events at a back end that fails, and
//     checkOutage the faults of a real PostgreSQL.
//   - A chat (LoadOptions.chat): users edit, react, stream, recall and mark messages as read. checkChat
//     demands that the store ends with what was acknowledged, and each device with the store's texts,
//     reactions and unread counts. The devices stay, go away, reload or read slowly.
//   - MQTT clients (LoadOptions.MQTT): checkMQTT looks for lost sessions, messages and wills, for
//     doubles, for disorder, and for retained messages that are out of date. After each fault, a new
//     client must get an old retained message at every node that runs. With LoadOptions.values,
//     checkValues demands that each connected subscriber ends with the retained value of every topic,
//     and that no message overtakes one that a quota has refused.
//   - Clients' lines (lineFaults): each client has a network namespace, and a slow, stalling or lossy
//     line to its node. These faults bring their own clients, on every transport.
//   - Journals: each node's own record of its leases and deliveries (hidden imctl flag --journal).
//   - Checkers: pure functions over Evidence, which is a history with the journals. Each checker
//     has a test with a bad history.
//
// All processes of the machine share one clock, CLOCK_BOOTTIME, which also counts suspension. A
// suspended process is therefore judged by the same time as the others. Clusters need Linux; the
// checkers run everywhere.
//
// TestSimulation runs the same workload and checkers on whole nodes in one process. It uses
// virtual time and an in-memory network, so 30 s of faults take a few seconds (make sim).
//
// Some tests need root and are skipped without it: full disks (tmpfs), failing or slow disks
// (strace), and a network in the kernel (Spaces, one namespace per node). Behaviour that can be
// tested without processes belongs in the tests of other packages.
package faults
