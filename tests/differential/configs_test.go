package differential

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/internal/testkit/wait"
	"github.com/moldau/moldau/tests/framework"
)

type configEntry = kmsg.DescribeConfigsResponseResourceConfig

// configResource is a resource that both clusters have.
type configResource struct {
	kind  kmsg.ConfigResourceType
	name  string
	scope config.Scope
}

var configResources = []configResource{
	{kmsg.ConfigResourceTypeTopic, "t", config.ScopeTopic},
	{kmsg.ConfigResourceTypeGroupConfig, "g", config.ScopeGroup},
	{kmsg.ConfigResourceTypeBroker, "1", config.ScopeBroker}, // last, because the others inherit its written values
}

// startBoth starts Kafka and Moldau, each with the topic t.
func startBoth(t *testing.T, c framework.Config) (kafka, moldau framework.Cluster) {
	kafka, moldau = framework.StartKafka(t, c), framework.StartMoldau(t, c)
	for _, cluster := range []framework.Cluster{kafka, moldau} {
		admin := kadm.NewClient(dial(t, cluster.Address()))
		_, err := admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"segment.ms": new("600000")}, "t")
		if err != nil {
			t.Fatal(err)
		}
		wait.For(t, time.Minute, func() error {
			described, err := admin.DescribeTopicConfigs(t.Context(), "t")
			if err != nil {
				return err
			}
			return described[0].Err
		})
	}
	return kafka, moldau
}

func dial(t *testing.T, address string) *kgo.Client {
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// request sends a request to one listener.
func request[R kmsg.Response](t *testing.T, address string, req kmsg.Request) R {
	t.Helper()
	resp, err := dial(t, address).SeedBrokers()[0].Request(t.Context(), req)
	if err != nil {
		t.Fatalf("%s to %s: %v", kmsg.NameForKey(req.Key()), address, err)
	}
	return resp.(R)
}

func (r configResource) describe(t *testing.T, address string) map[string]configEntry {
	t.Helper()
	req := &kmsg.DescribeConfigsRequest{
		Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: r.kind, ResourceName: r.name}},
	}
	described := request[*kmsg.DescribeConfigsResponse](t, address, req).Resources[0]
	if described.ErrorCode != 0 || len(described.Configs) == 0 {
		t.Fatalf("describe %s %s at %s: error %d", r.kind, r.name, address, described.ErrorCode)
	}
	entries := map[string]configEntry{}
	for _, e := range described.Configs {
		entries[e.Name] = e
	}
	return entries
}

// writeBack replaces the configuration with the writable values of its description, as some tools do.
// For a broker it omits the defaults, because Kafka also rejects some of them for a single broker.
func (r configResource) writeBack(t *testing.T, address string) {
	t.Helper()
	resource := kmsg.AlterConfigsRequestResource{ResourceType: r.kind, ResourceName: r.name}
	for _, e := range r.describe(t, address) {
		omitted := r.scope == config.ScopeBroker && e.Source == kmsg.ConfigSourceDefaultConfig
		if e.Value != nil && !e.ReadOnly && !omitted {
			entry := kmsg.AlterConfigsRequestResourceConfig{Name: e.Name, Value: e.Value}
			resource.Configs = append(resource.Configs, entry)
		}
	}
	req := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{resource}}
	result := request[*kmsg.AlterConfigsResponse](t, address, req).Resources[0]
	if result.ErrorCode != 0 {
		t.Errorf("write back the description: error %d: %s", result.ErrorCode, valueText(result.ErrorMessage))
	}
}

func valueText(value *string) string {
	if value == nil {
		return "null"
	}
	return fmt.Sprintf("%q", *value)
}

// compareEntry returns how Moldau's entry differs from Kafka's, or "" if it differs only as documented.
func compareEntry(scope config.Scope, got, want configEntry) string {
	switch {
	case got.Name == "":
		return "is missing"
	case got.ConfigType != want.ConfigType || got.IsSensitive != want.IsSensitive:
		return fmt.Sprintf("is %+v, but %+v in Kafka", got, want)
	case want.Value == nil:
		return ""
	case got.Value == nil:
		return "is null, but " + valueText(want.Value) + " in Kafka"
	}
	e := config.Lookup(scope, want.Name)
	explicit := want.Source == kmsg.ConfigSourceStaticBrokerConfig // the two clusters have their own addresses
	if *got.Value == *want.Value || explicit || (e != nil && e.Kafka != nil) {
		return ""
	}
	return "is " + valueText(got.Value) + ", but " + valueText(want.Value) + " in Kafka"
}

// Every property that has a value in Kafka has one in Moldau. The value is Kafka's, unless the
// configuration reference documents another default.
func TestConfigsMatchKafka(t *testing.T) {
	kafka, moldau := startBoth(t, framework.Config{})
	for _, r := range configResources {
		t.Run(strings.ToLower(r.kind.String()), func(t *testing.T) {
			theirs := r.describe(t, kafka.Address())
			for _, address := range []string{moldau.Address(), moldau.Controller()} {
				ours := r.describe(t, address)
				for name, want := range theirs {
					difference := compareEntry(r.scope, ours[name], want)
					if difference != "" {
						t.Errorf("%s: %s %s", address, name, difference)
					}
				}
			}
			t.Logf("compared %d properties", len(theirs))
			r.writeBack(t, moldau.Address())
		})
	}
}
