package produce

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/kafkaclient/newtopic"
)

const (
	// messageBytesDefault is Kafka's default max.message.bytes. It is used if the brokers do not
	// report their limit.
	messageBytesDefault = 1048588
	// messageBytesMin and messageBytesMax are the limits of the client library for a batch and for
	// a request.
	messageBytesMin = 512
	messageBytesMax = 100 << 20
	// produceBytesMax limits the size of the records that are waiting for acknowledgment.
	produceBytesMax = 128 << 20
)

// messageBytes returns the maximum batch size of a topic in bytes. For a topic that does not exist
// yet, it returns the brokers' default.
func messageBytes(ctx context.Context, a *clikit.App, client *kgo.Client, topic string) int {
	ctx, cancel := context.WithTimeout(ctx, admin.BrokerTimeout(a.Timeout))
	defer cancel()
	described, err := kadm.NewClient(client).DescribeTopicConfigs(ctx, topic)
	if limit, ok := configNumber(described, "max.message.bytes"); err == nil && ok {
		return limit
	}
	if limit, err := strconv.Atoi(newtopic.BrokerSetting(ctx, client, "message.max.bytes")); err == nil {
		return limit
	}
	return messageBytesDefault
}

func configNumber(described kadm.ResourceConfigs, name string) (int, bool) {
	for _, r := range described {
		for _, c := range r.Configs {
			if n, err := strconv.Atoi(c.MaybeValue()); c.Key == name && r.Err == nil && err == nil {
				return n, true
			}
		}
	}
	return 0, false
}

// libraryBatchBytes clamps a limit to the range that the client library supports.
func libraryBatchBytes(limit int) int32 {
	return int32(min(max(limit, messageBytesMin), messageBytesMax))
}

// libraryFits reports whether the client library can batch a record of the given size with other
// records. Unlike brokers, the library counts the length prefix of a batch, and measures the batch
// before compression. A record must therefore be sent alone if it is within a few bytes of the
// limit, or if it fits only when compressed.
func libraryFits(size, limit int) bool {
	const lengthBytesMax = 5
	return limit >= messageBytesMin && size+lengthBytesMax <= int(libraryBatchBytes(limit))
}
