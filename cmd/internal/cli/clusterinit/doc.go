// Package clusterinit implements moldau cluster init, which writes the files of a secured cluster.
// It never connects to a host.
//
// The file cluster.json describes the cluster. Each run renders all files from that description twice:
// as it was, and with the changes that the flags ask for. It writes only the files whose two versions
// differ, and never replaces a file that the user has edited. It checks all input before the first write.
package clusterinit
