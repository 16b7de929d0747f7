package dataflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin/groupinfo"
)

// ReadCluster returns the topics and groups that a client may describe, without rates and lag.
func ReadCluster(ctx context.Context, client *kgo.Client) (*Facts, error) {
	groups := groupinfo.Client{Admin: kadm.NewClient(client), Raw: client}
	topics, err := groups.Admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the topics: %w", err)
	}
	f := &Facts{Topics: map[string]Topic{}}
	for _, t := range topics.Sorted() {
		f.Topics[t.Topic] = Topic{Partitions: len(t.Partitions), Internal: t.IsInternal}
	}
	listed, err := groups.Admin.ListGroups(ctx)
	for described, describeErr := range groups.ReadPieces(ctx, listed.Groups()) {
		err = cmp.Or(err, describeErr)
		for _, name := range slices.Sorted(maps.Keys(described)) {
			if !errors.Is(described[name].Err, kerr.GroupIDNotFound) {
				f.Groups = append(f.Groups, NewGroup(described[name]))
			}
		}
	}
	if err != nil {
		f.Gaps = append(f.Gaps, Gap{"groups", reason(err)})
	}
	return f, nil
}

func (s Sources) readDeadLetters(ctx context.Context, f *Facts) error {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, g := range f.Groups {
		if g.kind == KindShare {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: g.Name, ConfigNames: []string{deadLetterProperty},
			})
		}
	}
	if len(req.Resources) == 0 {
		return nil
	}
	resp, err := req.RequestWith(ctx, s.Client)
	if err != nil {
		return err
	}
	f.deadLetters = map[string]string{}
	for _, r := range resp.Resources {
		err = cmp.Or(err, kerr.ErrorForCode(r.ErrorCode))
		for _, c := range r.Configs {
			if c.Name == deadLetterProperty && c.Value != nil {
				f.deadLetters[r.ResourceName] = *c.Value
			}
		}
	}
	return err
}

// readTransactions finds the topics that Kafka Streams applications have written with exactly_once_v2. The
// applications remain Incomplete, so a partition that reports an error needs no Gap.
func (s Sources) readTransactions(ctx context.Context, f *Facts) error {
	owners, err := s.streamsProducers(ctx, f.Groups)
	if err != nil || len(owners) == 0 {
		return err
	}
	req := kmsg.NewPtrDescribeProducersRequest()
	for name, t := range f.Topics { //det:ok Build sorts the edges
		if strings.HasPrefix(name, "__") { // a transaction also writes its offsets
			continue
		}
		topic := kmsg.DescribeProducersRequestTopic{Topic: name}
		for partition := range int32(t.Partitions) {
			topic.Partitions = append(topic.Partitions, partition)
		}
		req.Topics = append(req.Topics, topic)
	}
	if len(req.Topics) == 0 {
		return nil
	}
	resp, err := req.RequestWith(ctx, s.Observer)
	if err != nil {
		return fmt.Errorf("describe the producers: %w", err)
	}
	f.written = map[string][]string{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			for _, producer := range p.ActiveProducers {
				if group, ok := owners[producer.ProducerID]; ok {
					f.written[group] = append(f.written[group], t.Topic)
				}
			}
		}
	}
	return nil
}

// streamsProducers returns the groups of Kafka Streams applications, by the IDs of their transactional producers.
func (s Sources) streamsProducers(ctx context.Context, groups []Group) (map[int64]string, error) {
	applications := map[string]bool{}
	for _, g := range groups {
		if g.kind == KindStreams && g.reported == nil {
			applications[g.Name] = true
		}
	}
	if len(applications) == 0 {
		return nil, nil
	}
	listed, err := kadm.NewClient(s.Observer).ListTransactions(ctx, nil, nil)
	if err != nil {
		return nil, fmt.Errorf("list the transactions: %w", err)
	}
	// A transactional ID consists of the application ID, the UUID of the process and the number of the thread.
	pattern := regexp.MustCompile(`^(.+)-[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}-\d+$`)
	owners := map[int64]string{}
	for _, t := range listed.Sorted() {
		if match := pattern.FindStringSubmatch(t.TxnID); match != nil && applications[match[1]] {
			owners[t.ProducerID] = match[1]
		}
	}
	return owners, nil
}
