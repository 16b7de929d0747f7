package controller

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/broker/metadata/metarecord"
	"github.com/moldau/moldau/internal/protocol/stateapi"
)

// deletedStateTopicsMax is the number of deleted topics at which a new entry replaces one of theirs.
const deletedStateTopicsMax = 1000

// createStateTopic is create for a topic that holds the state of a service. See package stateapi.
func (c *creation) createStateTopic(requested *kmsg.CreateTopicsRequestTopic, res *kmsg.CreateTopicsResponseTopic) *apiError {
	img, key := c.x.img, stateapi.EntryPrefix+requested.Topic
	exists, known := img.TopicByName(requested.Topic) != nil, img.Entry(key) != nil
	if known && !exists {
		return apiErrorf(kafka.ErrUnknownTopicOrPartition, "Topic '%s' held the state of a service, and was deleted.", requested.Topic)
	}
	rejected := c.create(requested, res)
	if !known && (exists || rejected == nil) {
		c.x.records = append(c.x.records, &metarecord.NoOp{Entries: append(excessStateTopic(img), img.NextEntry(key, nil))})
	}
	return rejected
}

// excessStateTopic returns the removal of one entry, if too many belong to deleted topics.
func excessStateTopic(img *metaimage.Image) []metarecord.Entry {
	deleted := 0
	for e := range img.Entries(stateapi.EntryPrefix) {
		if img.TopicByName(strings.TrimPrefix(e.Key, stateapi.EntryPrefix)) != nil {
			continue
		}
		deleted++
		if deleted == deletedStateTopicsMax {
			return []metarecord.Entry{{Key: e.Key, Version: e.Version + 1, Remove: true}}
		}
	}
	return nil
}
