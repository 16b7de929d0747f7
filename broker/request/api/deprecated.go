package api

import "log/slog"

// TransactionsNotServed was the event for a client that requested transactions from a broker
// without transaction support.
//
// Deprecated: The broker supports transactions and never emits this event.
type TransactionsNotServed struct{ TransactionalID string }

// Kind returns the name of the event.
func (TransactionsNotServed) Kind() string { return "transactions-not-served" }

// Level returns slog.LevelWarn.
func (TransactionsNotServed) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the transactional id.
func (e TransactionsNotServed) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("transactional_id", e.TransactionalID)}
}
