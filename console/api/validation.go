package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/internal/client/admin/topicadmin"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
)

// violationList is the sum of the brokers' reports.
type violationList struct {
	schemaapi.Report
	Error string `json:"error,omitempty"` // the reason why the report is incomplete
}

func validationSettings(r *request) (any, error) {
	return describeConfigs(r, kmsg.ConfigResourceTypeTopic, r.PathValue("topic"), kmsg.ConfigSourceDynamicTopicConfig, schemaapi.Properties()...)
}

// violations returns the schema violations of a topic. Any replica may have found some as the leader.
func violations(r *request) (any, error) {
	t, _, err := r.findTopic()
	if err != nil {
		return nil, err
	}
	var brokers []int32
	for _, p := range t.Partitions {
		brokers = append(brokers, p.Replicas...)
	}
	slices.Sort(brokers)
	brokers = slices.Compact(brokers)
	ctx, cancel := r.bounded()
	defer cancel()
	reports, errs := make([]*schemaapi.Report, len(brokers)), make([]error, len(brokers))
	var all sync.WaitGroup
	for i, id := range brokers {
		all.Go(func() { reports[i], errs[i] = violationReport(ctx, r.client.Broker(int(id)), t.Name) })
	}
	all.Wait()
	sum := violationList{Report: schemaapi.Report{Topic: t.Name, Clients: []schemaapi.Violations{}}}
	for i, err := range errs {
		switch {
		case err == nil:
			sum.add(reports[i])
		case status(err) == http.StatusForbidden:
			return nil, err
		default:
			errs[i] = fmt.Errorf("broker %d: %w", brokers[i], err)
		}
	}
	slices.SortStableFunc(sum.Clients, func(a, b schemaapi.Violations) int { return cmp.Compare(b.LastMs, a.LastMs) })
	sum.Error = errorText(errors.Join(errs...))
	return sum, nil
}

func violationReport(ctx context.Context, broker kmsg.Requestor, topic string) (*schemaapi.Report, error) {
	resp, err := schemaapi.Request{Topic: topic}.Encode().RequestWith(ctx, broker)
	if err == nil {
		err = topicadmin.CodeError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, err
	}
	return schemaapi.ParseResponse[schemaapi.Report](resp)
}

func (sum *violationList) add(r *schemaapi.Report) {
	sum.Rejected += r.Rejected
	sum.Accepted += r.Accepted
	sum.Unchecked += r.Unchecked
	sum.Failure = cmp.Or(sum.Failure, r.Failure)
	for _, v := range r.Clients {
		i := slices.IndexFunc(sum.Clients, func(other schemaapi.Violations) bool { return other.Client == v.Client })
		if i < 0 {
			sum.Clients = append(sum.Clients, v)
			continue
		}
		known := &sum.Clients[i]
		known.Rejected += v.Rejected
		known.Accepted += v.Accepted
		if v.LastMs > known.LastMs {
			known.LastMs, known.Reason = v.LastMs, v.Reason
		}
	}
}
