// Package source captures changes from MongoDB. One task implementation copies collections and reads a
// change stream. A format turns the documents and events into the records and offsets of Debezium or
// of MongoDB's own connector.
//
// The task takes a resume token before it copies, copies in the order of _id, and then streams from the
// token. The stream repeats the changes that overlap the copy, so the last record of each document
// has its current state.
//
// Each offset also holds a ledger of the captured collections, from which the task learns which ones
// need a copy, and a witness, from which it learns whether the server still has the same history.
package source
