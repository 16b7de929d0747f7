// Package clusterinit implements moldau cluster init, which writes the files of a secured cluster, and
// moldau cluster rotate-secrets, which replaces the secrets in those files. Only the rotation connects to the nodes.
//
// The file cluster.json describes the cluster. Each run renders all files from that description twice:
// as it was, and with the changes that the flags ask for. generated.json records what the previous run wrote,
// so a run can tell the files of an earlier version from the user's edits (merge.go, ADR 0155). It checks all input
// before the first write.
//
// A rotation (ADR 0140) has its decisions in steps.go, its files in rotation.go, and its requests in nodes.go and
// users.go.
package clusterinit
