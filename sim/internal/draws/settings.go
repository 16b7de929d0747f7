package draws

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/simhook/tune"
	"github.com/moldau/moldau/sim/internal/world"
)

// OneOf draws one of the values.
func OneOf[T any](draw *rand.Rand, values ...T) T { return values[draw.IntN(len(values))] }

// Settings draws a broker's settings, with limits that are small enough to be reached in a run. It
// can be used as fault.Config.Resettle.
func Settings(draw *rand.Rand) world.Settings {
	number := func(name string, values ...int64) config.Property {
		return config.Property{Name: name, Value: strconv.FormatInt(OneOf(draw, values...), 10)}
	}
	return world.Settings{
		Shards: 1 + draw.IntN(3),
		Properties: []config.Property{
			number("log.index.interval.bytes", 64, 4096),
			number("offsets.topic.num.partitions", 1, 3),
			number("moldau.request.memory.bytes", 4<<20, 112<<20),
			number("moldau.disk.tail.bytes", 16<<10, 64<<10, 1<<20),
			{Name: "moldau.disk.direct", Value: strconv.FormatBool(draw.IntN(10) > 0)},
			number("moldau.replica.stream.window.bytes", 0, 1, 4<<10, 16<<20, 16<<20),
			number("metadata.log.max.record.bytes.between.snapshots", 1000, 20000, 20971520),
		},
		Tuning: tuning(draw),
	}
}

// tuning draws the limits of segments, the journal and marks.
func tuning(draw *rand.Rand) tune.Params {
	block := OneOf[int64](draw, 64<<10, 128<<10, 512<<10)
	return tune.Params{
		SegmentBytesMax:   OneOf[int64](draw, 8<<10, 64<<10, 1<<20),
		JournalBlockBytes: block, JournalBytes: block * OneOf[int64](draw, 2, 4),
		InlineBytesMax: OneOf(draw, 200, 4<<10, 32<<10),
		DirectFilesMax: OneOf(draw, -1, 0, 4), HandlesMax: OneOf(draw, 1, 8, 4096),
		MarksBytes:             OneOf[int64](draw, 16<<10, 1<<20, 128<<20),
		MarksInterval:          OneOf(draw, 200*time.Millisecond, time.Second),
		BackgroundSyncInterval: OneOf(draw, 500*time.Millisecond, 5*time.Second),
		TailChunkBytes:         OneOf[int64](draw, 4<<10, 4<<10, 16<<10),
	}
}

// SyncTime draws the sync latency of a healthy disk. Without latency, faults would rarely fall
// between a write and its sync.
func SyncTime(draw *rand.Rand) time.Duration {
	return OneOf(draw, 0, 300*time.Microsecond, 2*time.Millisecond, 10*time.Millisecond)
}

// Configure adds a property to all nodes.
func Configure(nodes []world.NodeConfig, name string, value any) {
	for i := range nodes {
		nodes[i].Own = append(nodes[i].Own, config.Property{Name: name, Value: fmt.Sprint(value)})
	}
}
