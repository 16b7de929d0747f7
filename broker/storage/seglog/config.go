package seglog

// Config holds the topic settings that apply to a log. Times are in milliseconds and sizes in
// bytes. Where noted, -1 means no limit.
type Config struct {
	SegmentBytes       int64 // segment.bytes
	SegmentMs          int64 // segment.ms
	SegmentJitterMs    int64 // segment.jitter.ms
	IndexBytes         int   // segment.index.bytes
	IndexIntervalBytes int64 // index.interval.bytes
	RetentionMs        int64 // retention.ms, -1 for no limit
	RetentionBytes     int64 // retention.bytes, -1 for no limit
	Delete             bool  // cleanup.policy includes delete
	Compact            bool  // cleanup.policy includes compact

	ProducerExpirationMs int64 // producer.id.expiration.ms
	ProducersMax         int   // maximum number of producer ids tracked, see ProducersMax

	// JitterSeed staggers the segment rolls of different partitions. A segment's jitter is derived
	// from the seed and the segment's base offset, so a replay rolls at the same points as the
	// original run.
	JitterSeed uint64
}

// DefaultConfig returns Kafka's defaults.
func DefaultConfig() Config {
	return Config{
		SegmentBytes:         1 << 30,
		SegmentMs:            7 * 24 * 3600 * 1000,
		IndexBytes:           10 << 20,
		IndexIntervalBytes:   4096,
		RetentionMs:          7 * 24 * 3600 * 1000,
		RetentionBytes:       -1,
		Delete:               true,
		ProducerExpirationMs: 24 * 3600 * 1000,
		ProducersMax:         ProducersMax,
	}
}

// jitter returns how much earlier the segment at base rolls. The result is less than
// SegmentJitterMs and SegmentMs, and 0 if jitter is disabled.
func (c *Config) jitter(base int64) int64 {
	bound := min(c.SegmentJitterMs, c.SegmentMs)
	if bound <= 0 {
		return 0
	}
	return int64(mix(c.JitterSeed^uint64(base)) % uint64(bound))
}

// mix spreads every bit of x over the result (the finalizer of splitmix64).
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
