package txn

import "log/slog"

// TransactionTimedOut reports that a transaction is being aborted because its producer did not end
// it in time.
type TransactionTimedOut struct {
	TransactionalID string
	ProducerID      int64
	Epoch           int16
	TimeoutMs       int32
}

// Kind returns the event name.
func (TransactionTimedOut) Kind() string { return "transaction-timed-out" }

// Level returns the log level.
func (TransactionTimedOut) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the log attributes.
func (e TransactionTimedOut) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("transactional_id", e.TransactionalID), slog.Int64("producer_id", e.ProducerID),
		slog.Int("epoch", int(e.Epoch)), slog.Int("timeout_ms", int(e.TimeoutMs))}
}
