package debezium

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/base/budget"
	"github.com/moldau/moldau/internal/client/kafkaclient/fetchlimit"
	"github.com/moldau/moldau/internal/client/kafkaclient/topicchange"
	"github.com/moldau/moldau/internal/secure/client"
	"github.com/moldau/moldau/internal/security/jaas"
	"github.com/moldau/moldau/internal/security/mskiam"
	"github.com/moldau/moldau/internal/security/secprops"
	"github.com/moldau/moldau/secure"
)

const (
	// SignalClientPrefix is the prefix of the properties that configure the client of the signal topic.
	SignalClientPrefix = "signal.consumer."
	// signalOffsetsName is the offset field with the position in the signal topic. A signal and the
	// jobs that it creates are therefore stored atomically.
	signalOffsetsName = "signal_offsets"
	// signalsMax is the maximum number of records that one poll takes from the signal topic.
	signalsMax = 100
)

// SignalTopic reads signals from a Kafka topic. A nil SignalTopic has no signals.
type SignalTopic struct {
	task     *sdk.Task
	client   *kgo.Client    // nil if the kafka channel is not enabled
	offsets  map[string]any // the last executed record of each partition
	warnings Warnings
}

// SignalTopicKeys returns the properties of the signal topic. A connector also defines
// signal.enabled.channels and topic.prefix.
func SignalTopicKeys() []sdk.Key {
	return []sdk.Key{
		{Name: "signal.kafka.topic", Group: "Signals", Doc: "The signal topic. The default is topic.prefix followed by -signal. The key of a signal must equal topic.prefix."},
		{Name: "signal.kafka.bootstrap.servers", Type: sdk.List, Group: "Signals", Doc: "The brokers that have the signal topic. Properties with the prefix signal.consumer. configure TLS and SASL."},
		{Name: "signal.consumer.sasl.jaas.config", Type: sdk.Password, Group: "Signals", Doc: "The SASL credentials for the signal topic."},
		{Name: "signal.consumer.ssl.keystore.password", Type: sdk.Password, Group: "Signals", Doc: "The password of signal.consumer.ssl.keystore.location."},
		{Name: "signal.consumer.ssl.key.password", Type: sdk.Password, Group: "Signals", Doc: "The password of the private key for the signal topic."},
		{Name: "signal.consumer.ssl.truststore.password", Type: sdk.Password, Group: "Signals", Doc: "The password of signal.consumer.ssl.truststore.location."},
	}
}

// CheckChannels is an sdk.Key.Check function for signal.enabled.channels.
func CheckChannels(value string) error {
	for channel := range strings.SplitSeq(value, ",") {
		if channel = strings.TrimSpace(channel); channel != "source" && channel != "kafka" && channel != "" {
			return fmt.Errorf("the signal channel %s is not supported: use source or kafka", channel)
		}
	}
	return nil
}

// CheckSignalTopic validates the properties of the signal topic. It does not contact a broker.
func CheckSignalTopic(c *sdk.Config) *sdk.Problem {
	_, problem := signalClientOptions(c)
	return problem
}

func signalTopicName(c *sdk.Config) string {
	return cmp.Or(c.Text("signal.kafka.topic"), c.Text("topic.prefix")+"-signal")
}

// signalSecurity returns the TLS and SASL settings of the signal topic's client.
func signalSecurity(c *sdk.Config) (client.Security, error) {
	given := map[string]string{}
	for key, value := range c.Map() {
		name, isClient := strings.CutPrefix(key, SignalClientPrefix)
		if isClient {
			given[name] = value
		}
	}
	set, err := secprops.ReadMap(given)
	if err != nil {
		return client.Security{}, err
	}
	if c.Host.Files.Limited() && !c.Host.Identity && usesOwnTickets(c) {
		const text = "the worker's own Kerberos tickets require connector.host.identity.enable=true in the worker"
		return client.Security{}, errors.New(text)
	}
	return client.New(secure.Source{Read: c.Host.Files.ReadFile, Get: func(name string) (string, bool) {
		text, ok := set[name]
		return text, ok
	}})
}

// signalClientOptions returns the options for the client of the signal topic, or nil if the kafka
// channel is not enabled.
func signalClientOptions(c *sdk.Config) ([]kgo.Opt, *sdk.Problem) {
	if !slices.Contains(c.List("signal.enabled.channels"), "kafka") {
		return nil, nil
	}
	brokers := c.List("signal.kafka.bootstrap.servers")
	if brokers == nil {
		return nil, &sdk.Problem{Key: "signal.kafka.bootstrap.servers", Text: "the signal channel kafka requires this property"}
	}
	security, err := signalSecurity(c)
	if err != nil {
		return nil, &sdk.Problem{Key: SignalClientPrefix + "security.protocol", Text: err.Error()}
	}
	if _, iam := security.Login.(*mskiam.Login); iam && !c.Host.Identity { // the brokers could reuse the signed login
		const text = "IAM authentication can use the identity of the worker's host, which requires connector.host.identity.enable=true in the worker"
		return nil, &sdk.Problem{Key: SignalClientPrefix + "sasl.mechanism", Text: text}
	}
	options := []kgo.Opt{
		kgo.SeedBrokers(brokers...), kgo.ClientID("connector-signals-" + c.Text("topic.prefix")), kgo.ConsumeTopics(signalTopicName(c)),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(time.Second), kgo.MetadataMaxAge(10 * time.Second), // the topic may be created later
	}
	if security.TLS != nil {
		options = append(options, kgo.DialTLSConfig(security.TLS))
	}
	if security.Login != nil {
		options = append(options, kgo.SASL(security.Login))
	}
	return options, nil
}

// OpenSignalTopic starts reading the signal topic from its beginning, if the kafka channel is
// enabled. stored is the connector's offset, which may be nil.
func OpenSignalTopic(task *sdk.Task, stored map[string]any) (_ *SignalTopic, err error) {
	t := &SignalTopic{task: task}
	t.offsets, _ = stored[signalOffsetsName].(map[string]any)
	options, problem := signalClientOptions(task.Config)
	if problem != nil {
		return nil, fmt.Errorf("%s: %s", problem.Key, problem.Text)
	}
	if options == nil {
		return t, nil
	}
	options = fetchlimit.Wrap(budget.New(), append(options, kgo.WithLogger(signalLogger{task})))
	if t.client, err = kgo.NewClient(options...); err != nil {
		return nil, fmt.Errorf("signal.kafka.bootstrap.servers: %w", err)
	}
	return t, nil
}

// AddOffsets adds the position in the signal topic to a connector's offset.
func (t *SignalTopic) AddOffsets(offset map[string]any) {
	if t != nil && t.offsets != nil {
		offset[signalOffsetsName] = t.offsets
	}
}

// signalLogger logs the client's warnings, such as a broker that is unreachable.
type signalLogger struct{ task *sdk.Task }

func (signalLogger) Level() kgo.LogLevel { return kgo.LogLevelWarn }

func (l signalLogger) Log(_ kgo.LogLevel, text string, attributes ...any) {
	l.task.Logger.Warn("cannot read the signal topic: "+text, attributes...)
}

// Read passes the signals that have arrived to execute. It does not wait. It reports whether the
// position has changed, in which case the connector must store an offset.
func (t *SignalTopic) Read(execute func(Signal) error) (moved bool, err error) {
	if t == nil || t.client == nil {
		return false, nil
	}
	logger := t.task.Logger
	var noWait context.Context // the client does not block if the context is nil
	fetches := t.client.PollRecords(noWait, signalsMax)
	fetches.EachError(func(topic string, _ int32, err error) {
		t.warnings.Log(logger, "cannot read the signal topic %s: %v", topic, err)
		if topicchange.IsDeleted(err) { // the client reads a new topic with that name from its start
			t.client.PurgeTopicsFromConsuming(topic)
			t.client.AddConsumeTopics(topic)
		}
	})
	for _, r := range fetches.Records() {
		// The time distinguishes a record that was executed from one in a recreated topic.
		field := r.Topic + "-" + strconv.Itoa(int(r.Partition))
		last, _ := t.offsets[field].(map[string]any)
		if last != nil && r.Offset <= Number(last, "offset") && r.Timestamp.UnixMilli() <= Number(last, "ts_ms") {
			continue
		}
		if key := strings.TrimSpace(string(r.Key)); key != t.task.Config.Text("topic.prefix") {
			if key == "" {
				t.warnings.Log(logger, "ignoring a signal without a key: the key must equal topic.prefix")
			}
			continue
		}
		var signal Signal
		if err := parseSignal(r.Value, &signal); err != nil {
			logger.Warn("ignoring a signal", "offset", r.Offset, "error", err)
		} else if err := execute(signal); err != nil {
			return moved, err
		}
		next := map[string]any{} // offsets that were returned share the old map
		maps.Copy(next, t.offsets)
		next[field] = map[string]any{"offset": r.Offset, "ts_ms": max(r.Timestamp.UnixMilli(), Number(last, "ts_ms"))}
		t.offsets, moved = next, true
	}
	return moved, nil
}

// Close stops the client.
func (t *SignalTopic) Close() {
	if t != nil && t.client != nil {
		t.client.Close()
	}
}

// SignalPaths returns the files that the client of the signal topic reads.
func SignalPaths(c *sdk.Config) (all []sdk.Path) {
	for _, name := range []string{"ssl.keystore.location", "ssl.truststore.location"} {
		key := SignalClientPrefix + name
		all = append(all, sdk.Path{Key: key, Name: strings.TrimSpace(c.Text(key))})
	}
	options := loginOptions(c)
	for _, option := range []string{"keyTab", "ticketCache"} {
		file := strings.TrimPrefix(strings.TrimPrefix(options[option], "FILE:"), "file:")
		all = append(all, sdk.Path{Key: signalLoginKey, Name: file})
	}
	return all
}

const signalLoginKey = SignalClientPrefix + "sasl.jaas.config"

func loginOptions(c *sdk.Config) map[string]string {
	login, _ := jaas.Parse(strings.TrimSpace(c.Text(signalLoginKey))) // the client reports an invalid value
	return login.Options
}

// usesOwnTickets reports whether the client would read the default ticket cache of the worker's user.
func usesOwnTickets(c *sdk.Config) bool {
	options := loginOptions(c)
	return strings.EqualFold(strings.TrimSpace(options["useTicketCache"]), "true") && options["ticketCache"] == ""
}
