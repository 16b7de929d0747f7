// Package sequences tests that "backed up" means restorable. It has only tests.
//
// A seed draws a cluster of one or three voters, and a sequence of operations and disasters with
// their remedies. Real brokers run on memory disks and a memory store, in virtual time. A ledger
// records what clients were told. After each step, these rules hold:
//
//   - Each restore point that a store lists as whole restores on a new node, with only that store and
//     the master keys that were not destroyed. That includes the stores from before a restore or an export.
//   - That node has the topics, committed records and group offsets of one state of the ledger, from
//     between the start and the end of the backup. It has no shredded topic and no open transaction.
//   - A whole restore point stays listed as whole for the retention time, unless an object is lost.
//   - The running cluster has the newest state of the ledger, and a requested backup is whole.
//
// A restore is repeated unless the key rings, the master keys and all objects that it read are unchanged.
//
// Only a verification finds a lost object. Until then, a restore point may be listed as whole although
// its restore fails, but no restore succeeds with other records. The rules hold again after "backup
// verify" of each restore point. For a missing object, the cluster's regular verifications suffice.
//
// The seed does not determine the order of goroutines, so a failure may need several runs:
//
//	go test ./sim/internal/sequences -run 'TestSequences$' -first 17 -seeds 1 -count 10
package sequences
