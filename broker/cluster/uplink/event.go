package uplink

import (
	"log/slog"

	"github.com/moldau/moldau/broker/event"
)

// Registered reports that the broker has registered.
type Registered struct {
	Node  int32
	Epoch int64
}

// Kind returns the event's name.
func (Registered) Kind() string { return "broker-registered" }

// Level returns the event's severity.
func (Registered) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the event's attributes.
func (e Registered) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("node", int(e.Node)), slog.Int64("epoch", e.Epoch)}
}

// Fenced reports that the broker was fenced or unfenced.
type Fenced struct {
	Node   int32
	Fenced bool
}

// Kind returns the event's name.
func (Fenced) Kind() string { return "broker-fenced" }

// Level returns the event's severity.
func (Fenced) Level() slog.Level { return slog.LevelInfo }

// Attrs returns the event's attributes.
func (e Fenced) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("node", int(e.Node)), slog.Bool("fenced", e.Fenced)}
}

// RegistrationRefused reports that another node holds this node's id. It took the id while this
// node was paused, or held it already.
type RegistrationRefused struct {
	Node int32
	Err  error
}

// Kind returns the event's name.
func (RegistrationRefused) Kind() string { return "registration-refused" }

// Level returns the event's severity.
func (RegistrationRefused) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the event's attributes.
func (e RegistrationRefused) Attrs() []slog.Attr {
	return []slog.Attr{slog.Int("node", int(e.Node)), slog.String("error", e.Err.Error())}
}

// Lasts implements event.Lasting, because the node retries.
func (e RegistrationRefused) Lasts() (string, bool) { return "rejected: " + e.Err.Error(), true }

// Retrying reports that a request to the controllers failed and is being retried.
type Retrying struct {
	Request string
	Reason  string
}

// Kind returns the event's name.
func (Retrying) Kind() string { return "controller-request-retried" }

// Level returns the event's severity.
func (Retrying) Level() slog.Level { return slog.LevelDebug }

// Attrs returns the event's attributes.
func (e Retrying) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("request", e.Request), slog.String("reason", e.Reason)}
}

var (
	_ event.Event   = Registered{}
	_ event.Event   = Fenced{}
	_ event.Lasting = RegistrationRefused{}
	_ event.Event   = Retrying{}
)

// ControllersSwitched reports that the broker follows Moldau's controllers instead of Kafka's.
type ControllersSwitched struct{ Controller string }

// Kind implements event.Event.
func (ControllersSwitched) Kind() string { return "controllers-switched" }

// Level returns slog.LevelInfo.
func (ControllersSwitched) Level() slog.Level { return slog.LevelInfo }

// Attrs implements event.Event.
func (e ControllersSwitched) Attrs() []slog.Attr {
	return []slog.Attr{slog.String("controller", e.Controller)}
}
