package validation

import "log/slog"

func (s *Service) emit(t *topic, failure error) {
	if s.leaving.Load() {
		return
	}
	if failure != nil {
		s.cfg.Events.Emit(LookupsFailing{t.name, failure})
		return
	}
	s.cfg.Events.Emit(LookupsResumed{t.name})
}

// LookupsFailing reports that the schemas of a topic cannot be looked up.
type LookupsFailing struct {
	Topic string
	Err   error
}

// Kind implements event.Event.
func (LookupsFailing) Kind() string { return "schema-lookups-failing" }

// Level returns slog.LevelWarn.
func (LookupsFailing) Level() slog.Level { return slog.LevelWarn }

// Attrs implements event.Event.
func (e LookupsFailing) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("topic", e.Topic), slog.Any("error", e.Err)}
}

// LookupsResumed reports the first successful lookup after LookupsFailing.
type LookupsResumed struct{ Topic string }

// Kind implements event.Event.
func (LookupsResumed) Kind() string { return "schema-lookups-resumed" }

// Level returns slog.LevelInfo.
func (LookupsResumed) Level() slog.Level { return slog.LevelInfo }

// Attrs implements event.Event.
func (e LookupsResumed) Attrs() []slog.Attr { return []slog.Attr{slog.String("topic", e.Topic)} }
