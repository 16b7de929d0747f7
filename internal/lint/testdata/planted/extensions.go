// in: broker/request/api

package api

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/protocol/extension"
)

const (
	TagAlias  = extension.TagHealth
	tagLocal  = 10_777 // want "missing from"
	low       = 7
	kafkaTag  = 1
	batchSize = 10_000
)

func number(max int) int { return number(batchSize) }

type Tag struct{ Number uint64 }

func accessors(req *kmsg.DescribeClusterRequest, p kmsg.FetchRequestTopicPartition, tags *kmsg.Tags, number uint32) {
	req.UnknownTags.Set(extension.TagHealth, nil)
	req.UnknownTags.Set(TagAlias, nil)
	p.UnknownTags.Set(extension.TagDurable, nil)
	tags.Set(extension.TagDrill, nil)
	req.UnknownTags.Set(10400, nil)                          // want "tag 10400 is missing from"
	req.UnknownTags.Set(low, nil)                            // want "tag low is missing from"
	req.UnknownTags.Set(extension.TagHealth+1, nil)          // want "missing from"
	req.UnknownTags.Set(extension.OpBackupNow, nil)          // want "missing from"
	tags.Set(number, nil)                                    // want "missing from"
	_ = extension.Has(tags, tagLocal)                        // want "missing from"
	p.UnknownTags.Set(extension.TagConfirmedFetch, nil)      // want "does not list FetchRequestTopicPartition"
	_ = extension.Value(&req.UnknownTags, extension.TagTier) // want "does not list DescribeClusterRequest"
	req.UnknownTags.Each(func(key uint32, value []byte) {
		_ = key == extension.TagOperation && len(value) == 2
		_ = low != key // want "missing from"
		switch key {
		case TagAlias:
		case 3: // want "missing from"
		}
	})
}

func handwritten(b []byte, tag, number uint64) {
	b = binary.AppendUvarint(b, extension.TagDurable)
	b = binary.AppendUvarint(b, kafkaTag)
	_ = tag == kafkaTag || len(b) == batchSize
	_ = binary.AppendUvarint(b, 10_778) // want "missing from"
	_ = tag == 10_778                   // want "missing from"
	_ = number == 10_778                // want "missing from"
	_ = Tag{Number: batchSize}          // want "missing from"
}
