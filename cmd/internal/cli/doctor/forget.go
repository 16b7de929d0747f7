package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/kafkaclient/healthclient"
	"github.com/moldau/moldau/internal/client/mirroring/mirrorinfo"
	"github.com/moldau/moldau/internal/protocol/healthapi"
)

// forget removes the reports of a service instance or a mirror.
func forget(ctx context.Context, client *admin.Client, name string) error {
	if !strings.Contains(name, "://") {
		return forgetMirror(ctx, client.Kafka(), name)
	}
	brokers, err := client.BrokerIDs(ctx)
	known := false
	for _, id := range brokers {
		var found bool
		failure := healthclient.Send(ctx, client.Kafka().Broker(int(id)), healthapi.Request{Op: healthapi.OpForget, Name: name}, &found)
		if failure != nil {
			err = errors.Join(err, fmt.Errorf("broker %d: %w", id, admin.RequestError(failure, "")))
		}
		known = known || found
	}
	if err == nil && !known {
		return fmt.Errorf("no separately started service has reported the URL %s", name)
	}
	return err
}

func forgetMirror(ctx context.Context, client *kgo.Client, name string) error {
	values, err := mirrorinfo.Values(ctx, client)
	if err != nil {
		return err
	}
	var tombstones []*kgo.Record
	for key, value := range values { //det:ok the keys are independent
		var r mirrorinfo.Report
		if !strings.HasPrefix(key, mirrorinfo.ReportPrefix) || json.Unmarshal(value, &r) != nil || r.Name != name {
			continue
		}
		if r.Running(time.Now().UnixMilli()) {
			return fmt.Errorf("mirror %s is still running at %s", name, r.URL)
		}
		tombstones = append(tombstones, &kgo.Record{Topic: mirrorinfo.Topic, Key: []byte(key)})
	}
	if len(tombstones) == 0 {
		return fmt.Errorf("no mirror has the name %q; to forget a service instance, give its URL", name)
	}
	return client.ProduceSync(ctx, tombstones...).FirstErr()
}
