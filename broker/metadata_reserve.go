package broker

import (
	"log/slog"
	"time"
)

const (
	// metadataReserveBytes is the disk space that is reserved for the metadata log.
	metadataReserveBytes = 4 << 20
	// refillPause is the pause between two attempts to fill that reserve.
	refillPause = time.Second
)

// keepMetadataReserve fills the reserve of the metadata log, and refills it after each use.
func (b *Broker) keepMetadataReserve() {
	for reported := false; ; {
		err := b.reserve.Fill()
		if err != nil && !reported {
			b.cfg.Events.Emit(metadataReserveLow{err})
		}
		reported = err != nil
		if err == nil {
			select {
			case <-b.reserve.Used():
			case <-b.stop:
				return
			}
		} else if !b.cfg.Clock.Sleep(refillPause, b.stop) {
			return
		}
	}
}

// metadataReserveLow reports that the reserve of the metadata log cannot be filled.
type metadataReserveLow struct{ err error }

// Kind implements event.Event.
func (metadataReserveLow) Kind() string { return "metadata-reserve-low" }

// Level returns slog.LevelWarn.
func (metadataReserveLow) Level() slog.Level { return slog.LevelWarn }

// Attrs returns the error.
func (e metadataReserveLow) Attrs() []slog.Attr { return []slog.Attr{slog.Any("error", e.err)} }
