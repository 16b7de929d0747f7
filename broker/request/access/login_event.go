package access

import "log/slog"

// LoginFailed is the event for a failed client authentication.
type LoginFailed struct {
	Listener, Host, Mechanism string
	Err                       error
}

// Kind returns the name of the event.
func (LoginFailed) Kind() string { return "login-failed" }

// Level returns slog.LevelWarn.
func (LoginFailed) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the source of the attempt. It omits the user name as well as the password, because
// users sometimes swap the two.
func (e LoginFailed) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("listener", e.Listener), slog.String("host", e.Host), slog.String("mechanism", e.Mechanism), slog.String("error", e.Err.Error())}
}
