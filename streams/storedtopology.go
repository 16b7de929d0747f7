package streams

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/streams/internal/fields"
)

// storedTopology describes what the internal topics of an application hold. It is the JSON value of the last record
// in topologyTopic.
type storedTopology struct {
	Topics map[string]storedTopic `json:"topics"`
}

// storedTopic describes an internal topic. It applies only while the topic with this ID exists.
type storedTopic struct {
	ID     []byte `json:"id"`
	Layout string `json:"layout"`
	Store  string `json:"store,omitempty"` // empty for a repartition topic
	// Members names the fields of JSON values.
	Members fields.Members `json:"members,omitempty"`
	// Waiting marks a store whose records wait for a watermark.
	Waiting bool `json:"waiting,omitempty"`
	// Abandoned marks a store that a version of the application has not kept up to date.
	Abandoned bool `json:"abandoned,omitempty"`
}

// topologyTopic ends like a changelog, so that kafka-streams-application-reset deletes it with the state.
func topologyTopic(app string) string { return app + "-__topology-changelog" }

// describeTopics returns the internal topics of the application without their IDs.
func (a *App) describeTopics() map[string]storedTopic {
	topics := map[string]storedTopic{}
	for _, sub := range a.built.Subs {
		for _, s := range sub.Stores {
			topics[s.Topic] = storedTopic{Layout: s.Layout, Store: s.Name, Waiting: s.Waiting, Members: call(s.Members)}
		}
		for _, s := range sub.Sources {
			if s.Internal {
				topics[s.Topic] = storedTopic{Layout: s.Layout, Members: call(s.Members)}
			}
		}
	}
	return topics
}

func call(members func() fields.Members) fields.Members {
	if members == nil {
		return nil
	}
	return members()
}

// readTopology returns the stored topology, which is empty before the first start and after a reset.
func (a *App) readTopology(ctx context.Context, adm *kadm.Client) (stored storedTopology, err error) {
	topic := topologyTopic(a.built.App)
	ends, err := adm.ListEndOffsets(ctx, topic)
	err = cmp.Or(err, ends.Error())
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return stored, nil
	}
	end, _ := ends.Lookup(topic, 0)
	if err != nil || end.Offset <= 0 {
		return stored, err
	}
	last := map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(end.Offset - 1)}}
	cl, err := a.newClient(kgo.ConsumePartitions(last))
	if err != nil {
		return stored, err
	}
	defer cl.Close()
	for {
		fetches := cl.PollRecords(ctx, 1)
		if fetches.NumRecords() > 0 {
			return stored, json.Unmarshal(fetches.Records()[0].Value, &stored)
		}
		if fetches.Err() != nil {
			return stored, fetches.Err()
		}
	}
}

// storeTopology records the topology before the first task of the instance runs. An instance that the group
// rejects gets no task, and must not replace the topology of the others.
func (s *session) storeTopology(ctx context.Context) error {
	a := s.a
	if a.previous == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	err := a.writeTopology(ctx, *a.previous)
	if err != nil {
		err = fmt.Errorf("cannot write the topology to %s: %w", topologyTopic(a.built.App), err)
		if isRejection(err) {
			return permanent{err}
		}
		return err
	}
	a.previous = nil
	return nil
}

func (a *App) writeTopology(ctx context.Context, previous storedTopology) error {
	cl, err := a.newClient()
	if err != nil {
		return err
	}
	defer cl.Close()
	next := storedTopology{a.describeTopics()}
	details, err := kadm.NewClient(cl).ListTopics(ctx, slices.Sorted(maps.Keys(next.Topics))...)
	if err != nil {
		return err
	}
	for name, t := range next.Topics { //det:ok entries are independent
		d := details[name]
		if d.Err != nil {
			return fmt.Errorf("the broker does not know the topic %s yet: %s", name, d.Err.Error())
		}
		t.ID = d.ID[:]
		next.Topics[name] = t
	}
	for name, t := range previous.Topics { //det:ok entries are independent
		if _, used := next.Topics[name]; !used && t.Store != "" {
			t.Abandoned = true
			next.Topics[name] = t
		}
	}
	value, _ := json.Marshal(next) // every field has a JSON form
	before, _ := json.Marshal(previous)
	if bytes.Equal(value, before) {
		return nil
	}
	record := &kgo.Record{Topic: topologyTopic(a.built.App), Key: []byte("topology"), Value: value}
	return cl.ProduceSync(ctx, record).FirstErr()
}
