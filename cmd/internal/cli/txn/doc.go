// Package txn implements "moldau txn", which lists, describes and aborts
// transactions.
package txn
