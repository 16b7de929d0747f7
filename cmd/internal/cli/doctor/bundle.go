package doctor

import (
	"archive/zip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/cmd/internal/node/buildinfo"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/health"
	"github.com/moldau/moldau/internal/client/kafkaclient/healthclient"
	"github.com/moldau/moldau/internal/protocol/healthapi"
	"github.com/moldau/moldau/internal/security/redact"
)

// profileTime is added to the timeout of a request for a diagnostic file.
const profileTime = 5 * time.Second

// bundle is an archive for a bug report. It has no error messages of services and no logs, because those
// can quote records. It is safe for concurrent use.
type bundle struct {
	mu      sync.Mutex
	archive *zip.Writer
	missing []string
	err     error // the first failed write
}

// writeBundle creates the file. It lists the parts that are unavailable in the archive and on stderr.
func writeBundle(ctx context.Context, a *clikit.App, path string, facts *health.Facts) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("create the bundle: %w", err)
	}
	b := &bundle{archive: zip.NewWriter(file)}
	b.addFacts(facts)
	b.addCluster(ctx, a, facts)
	slices.Sort(b.missing)
	if len(b.missing) > 0 {
		b.add("missing.txt", []byte(strings.Join(b.missing, "\n")+"\n"), nil)
	}
	if err := errors.Join(b.err, b.archive.Close(), file.Close(), ctx.Err()); err != nil {
		return fmt.Errorf("write the bundle: %w", errors.Join(err, os.Remove(path)))
	}
	for _, line := range b.missing {
		fmt.Fprintln(a.Err, "not in the bundle:", clikit.Printable(line))
	}
	fmt.Fprintln(a.Err, "wrote", path)
	return nil
}

// add adds a file, or notes why it is unavailable.
func (b *bundle) add(name string, data []byte, unavailable error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if unavailable != nil {
		b.missing = append(b.missing, name+": "+redact.Text(admin.Cause(unavailable).Error()))
	}
	if unavailable != nil || b.err != nil {
		return
	}
	w, err := b.archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: time.Now()})
	if err == nil {
		_, err = w.Write(data)
	}
	b.err = err
}

func (b *bundle) addJSON(name string, value any, unavailable error) {
	data, err := json.MarshalIndent(value, "", "  ")
	b.add(name, data, errors.Join(unavailable, err))
}

func (b *bundle) addFacts(facts *health.Facts) {
	report := health.Evaluate(facts, true)
	for i := range report.Findings {
		report.Findings[i].Detail = ""
	}
	var services []healthapi.Service
	for _, s := range facts.Services() {
		services = append(services, healthapi.Service{Kind: s.Kind, URL: s.URL, Node: s.Node, UptimeMs: s.UptimeMs, AgeMs: s.AgeMs, Metrics: healthapi.Metrics{Samples: s.Samples}})
	}
	b.addJSON("version.json", buildinfo.Read(), nil)
	b.addJSON("findings.json", report, nil)
	b.addJSON("services.json", services, nil)
	b.addJSON("quorum.json", facts.Quorum, nil)
	b.addJSON("partitions.json", facts.Topics, nil)
}

func (b *bundle) addCluster(ctx context.Context, a *clikit.App, facts *health.Facts) {
	client, err := a.Dial(ctx, kgo.RequestTimeoutOverhead(min(a.Timeout+profileTime, 15*time.Minute)))
	if err != nil {
		b.add("brokers", nil, err)
		return
	}
	defer client.Close()
	configs, err := topicConfigs(ctx, client, facts.Topics)
	b.addJSON("topic-configs.json", configs, err)
	var all sync.WaitGroup
	for _, broker := range facts.Brokers {
		all.Go(func() { b.addBroker(ctx, client, broker) })
	}
	all.Wait()
}

func (b *bundle) addBroker(ctx context.Context, client *kgo.Client, broker health.Broker) {
	dir := fmt.Sprintf("broker-%d/", broker.ID)
	if broker.Fenced || broker.Unreachable != "" {
		b.add(dir, nil, errors.New("the broker is unreachable"))
		return
	}
	var unavailable error
	if len(broker.Configs) == 0 {
		unavailable = errors.New("the configuration could not be described")
	}
	b.addJSON(dir+"config.json", broker.Configs, unavailable)
	for _, name := range healthapi.Files() {
		var data []byte
		err := healthclient.Send(ctx, client.Broker(int(broker.ID)), healthapi.Request{Op: healthapi.OpFile, Name: name}, &data)
		b.add(dir+name, data, err)
	}
}

// topicConfigs returns the properties that topics override.
func topicConfigs(ctx context.Context, client *kgo.Client, topics []health.Topic) (map[string][]string, error) {
	const topicsPerRequest = 500
	overrides := map[string][]string{}
	for some := range slices.Chunk(topics, topicsPerRequest) {
		var names []string
		for _, t := range some {
			names = append(names, t.Name)
		}
		described, err := kadm.NewClient(client).DescribeTopicConfigs(ctx, names...)
		if err != nil {
			return nil, err
		}
		for _, topic := range described {
			for _, c := range topic.Configs {
				if c.Source == kmsg.ConfigSourceDynamicTopicConfig && !c.Sensitive && !redact.IsSecretName(c.Key) {
					overrides[topic.Name] = append(overrides[topic.Name], c.Key+"="+redact.Text(c.MaybeValue()))
				}
			}
		}
	}
	return overrides, nil
}
