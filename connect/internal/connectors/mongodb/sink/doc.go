// Package sink writes records to MongoDB, with the properties of MongoDB's own sink connector.
//
// A mapping turns each record into writes without I/O. The task groups the writes into few requests, retains
// their order for each document, and waits for their write concern before Put returns.
package sink
