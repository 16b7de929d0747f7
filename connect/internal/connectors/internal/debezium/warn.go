package debezium

import (
	"fmt"
	"log/slog"
)

// warningsMax is the number of distinct warnings after which Warnings may repeat one.
const warningsMax = 10_000

// Warnings logs each distinct warning once. The zero value is ready to use.
type Warnings struct{ logged map[string]bool }

// Log logs a warning unless it has been logged already.
func (w *Warnings) Log(logger *slog.Logger, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if w.logged[text] {
		return
	}
	if w.logged == nil || len(w.logged) >= warningsMax {
		w.logged = map[string]bool{}
	}
	w.logged[text] = true
	logger.Warn(text)
}
