package config

import "time"

// Cleaner holds the log.cleaner.* properties, except those that are defaults for topic properties.
type Cleaner struct {
	Enabled        bool
	Threads        int
	Backoff        time.Duration
	DedupeBytes    int64   // log.cleaner.dedupe.buffer.size
	DedupeSet      bool    // DedupeBytes is not the default
	LoadFactor     float64 // log.cleaner.io.buffer.load.factor
	BufferBytes    int     // log.cleaner.io.buffer.size
	BytesPerSecond float64 // log.cleaner.io.max.bytes.per.second
}

// ResolveCleaner computes the log cleaner's configuration from the broker's layers.
func ResolveCleaner(l Layers) Cleaner {
	value := func(name string) Value { return l.effective(table.byBroker["log.cleaner."+name]).Value }
	return Cleaner{
		Enabled: value("enable").Bool, Threads: int(value("threads").Int), Backoff: millis(value("backoff.ms").Int),
		DedupeBytes: value("dedupe.buffer.size").Int, LoadFactor: value("io.buffer.load.factor").Num,
		BufferBytes: int(value("io.buffer.size").Int), BytesPerSecond: value("io.max.bytes.per.second").Num,
		DedupeSet: l.effective(table.byBroker["log.cleaner.dedupe.buffer.size"]).origin != OriginDefault,
	}
}
