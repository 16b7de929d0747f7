package mqtt

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/tcpclient"
	"github.com/moldau/moldau/connect/sdk"
)

// Source returns the connector that subscribes to MQTT topics.
func Source() *sdk.Connector {
	return &sdk.Connector{
		Name: "mqtt-source", Classes: []string{"io.confluent.connect.mqtt.MqttSourceConnector"}, Kind: sdk.Source,
		About: "subscribes to the topics of an MQTT broker",
		Config: append(connectionKeys(),
			sdk.Key{Name: "mqtt.topics", Type: sdk.List, Need: true, Group: "Messages", Doc: "The topic filters to subscribe to. A filter may contain the wildcards + and #. Only filters of the form $share/GROUP/FILTER use more than one task."},
			sdk.Key{Name: "kafka.topic", Default: "mqtt", Group: "Messages", Check: notEmpty, Doc: "The Kafka topic to write to."},
			sdk.Key{Name: "mqtt.clean.session.enabled", Type: sdk.Bool, Default: "false", Group: "Messages", Doc: "Whether the broker discards the session when a task disconnects. If true, messages are lost during every restart."},
			sdk.Key{Name: "mqtt.session.expiry.seconds", Type: sdk.Long, Default: "604800", Min: 1, Max: 1<<32 - 1, Group: "Messages", Doc: "How long an MQTT 5 broker retains the session of a disconnected task, in seconds."},
		),
		NoEffect: []string{"max.retry.time.ms", "records.buffer.queue.", "mqtt.log.message", "mqtt.message.format"},
		Check:    checkSource,
		Warn:     warnSource,
		Tasks: func(_ context.Context, c *sdk.Config, tasks int) ([]map[string]string, error) {
			return slices.Repeat([]map[string]string{{}}, taskCount(c, tasks)), nil
		},
		OpenSource: openSource,
	}
}

// Sink returns the connector that publishes records to MQTT topics.
func Sink() *sdk.Connector {
	return &sdk.Connector{
		Name: "mqtt-sink", Classes: []string{"io.confluent.connect.mqtt.MqttSinkConnector"}, Kind: sdk.Sink,
		About: "publishes records to an MQTT broker",
		Config: append(connectionKeys(),
			sdk.Key{Name: "mqtt.topic", Default: "${topic}", Group: "Messages", Doc: "The MQTT topic to publish to. ${topic} is the record's topic, and ${key} is its key."},
			sdk.Key{Name: "mqtt.retained.enabled", Type: sdk.Bool, Default: "false", Group: "Messages", Doc: "Whether the broker retains the last message of each topic for new subscribers. The default is true for Confluent's class name."},
			sdk.Key{Name: "mqtt.headers.enabled", Type: sdk.Bool, Default: "false", Group: "Messages", Doc: "Whether to send record headers as user properties. This requires MQTT 5."},
		),
		NoEffect: []string{"max.retry.time.ms", "mqtt.clean.session.enabled"},
		Adapt: func(class string, values map[string]string) {
			if strings.Contains(class, "MqttSink") && values["mqtt.retained.enabled"] == "" {
				values["mqtt.retained.enabled"] = "true"
			}
		},
		Check:    checkSink,
		Warn:     func(_ context.Context, c *sdk.Config) []sdk.Problem { return warnQoS(c) },
		OpenSink: func(_ context.Context, t *sdk.Task) (sdk.SinkTask, error) { return &sink{Task: t}, nil },
	}
}

func connectionKeys() []sdk.Key {
	return []sdk.Key{
		{Name: "mqtt.server.uri", Type: sdk.List, Need: true, Group: "Connection", Doc: "The broker, as tcp://HOST:PORT or ssl://HOST:PORT. A task tries several brokers in the given order."},
		{Name: "mqtt.version", Default: "auto", OneOf: []string{"auto", "3.1.1", "5"}, Group: "Connection", Doc: "The protocol version. auto uses MQTT 5 unless the broker rejects that version."},
		{Name: "mqtt.username", Check: checkString, Group: "Connection", Doc: "The user name."},
		{Name: "mqtt.password", Type: sdk.Password, Check: checkLength, Group: "Connection", Doc: "The password."},
		{Name: "mqtt.client.id", Check: checkString, Group: "Connection", Doc: "The client identifier of the first task. Other tasks append their number. The default is moldau-CONNECTOR-TASK."},
		{Name: "mqtt.qos", Type: sdk.Number, Default: "1", Min: 0, Max: 2, Group: "Connection", Doc: "The quality of service. With 0, messages may be lost."},
		{Name: "mqtt.connect.timeout.seconds", Type: sdk.Number, Default: "30", Min: 1, Max: 3600, Group: "Connection", Doc: "How long to wait for a connection or a packet, in seconds."},
		{Name: "mqtt.keepalive.interval.seconds", Type: sdk.Number, Default: "60", Min: 1, Max: 1<<16 - 1, Group: "Connection", Doc: "The keep-alive interval, in seconds."},
		{Name: "mqtt.ssl.trust.store.path", Group: "TLS", Path: true,
			Doc: "The PEM, PKCS12 or JKS file with the CA certificates that verify the broker. The default is " +
				"the system's certificates."},
		{Name: "mqtt.ssl.trust.store.password", Type: sdk.Password, Group: "TLS", Doc: "The password of the truststore."},
		{Name: "mqtt.ssl.key.store.path", Group: "TLS", Path: true,
			Doc: "The PEM, PKCS12 or JKS file with the client's private key and certificate."},
		{Name: "mqtt.ssl.key.store.password", Type: sdk.Password, Group: "TLS", Doc: "The password of the keystore."},
		{Name: "mqtt.ssl.key.password", Type: sdk.Password, Group: "TLS", Doc: "The password of the private key."},
	}
}

func notEmpty(value string) error {
	if strings.TrimSpace(value) == "" {
		return errors.New("must not be empty")
	}
	return nil
}

func checkLength(value string) error {
	if len(value) > stringBytesMax {
		return fmt.Errorf("must have at most %d bytes", stringBytesMax)
	}
	return nil
}

func seconds(c *sdk.Config, key string) time.Duration {
	return time.Duration(c.Number(key)) * time.Second
}

// clientID returns an identifier that differs between tasks and is the same after a restart.
func clientID(t *sdk.Task) string { return clientIDOf(t, t.ID) }

// clientIDOf returns the identifier of a task of the same connector.
func clientIDOf(t *sdk.Task, task int) string {
	given := t.Config.Text("mqtt.client.id")
	if given != "" && task == 0 {
		return given
	}
	return fmt.Sprintf("%s-%d", cmp.Or(given, "moldau-"+t.Connector), task)
}

func parseURI(uri string) (address string, secure bool, err error) {
	u, err := url.Parse(uri)
	if err == nil && u.Hostname() != "" && u.User == nil {
		switch u.Scheme {
		case "tcp", "mqtt":
			return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "1883")), false, nil
		case "ssl", "tls", "mqtts":
			return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "8883")), true, nil
		}
	}
	return "", false, errors.New("must be tcp://HOST:PORT or ssl://HOST:PORT, without credentials; WebSockets are not supported")
}

func tlsConfig(c *sdk.Config) (*tls.Config, error) {
	return tcpclient.TLS(c, map[string]string{
		"ssl.truststore.location": "mqtt.ssl.trust.store.path", "ssl.truststore.password": "mqtt.ssl.trust.store.password",
		"ssl.keystore.location": "mqtt.ssl.key.store.path", "ssl.keystore.password": "mqtt.ssl.key.store.password", "ssl.key.password": "mqtt.ssl.key.password",
	}, nil)
}

func problem(key string, err error) []sdk.Problem {
	if err == nil {
		return nil
	}
	return []sdk.Problem{{Key: key, Text: err.Error()}}
}

func checkSource(ctx context.Context, c *sdk.Config) []sdk.Problem {
	filters := c.List("mqtt.topics")
	if len(filters) == 0 {
		return problem("mqtt.topics", errors.New("must list at least one topic filter"))
	}
	for _, filter := range filters {
		if err := checkFilter(filter); err != nil {
			return problem("mqtt.topics", fmt.Errorf("the filter %.100q %w", filter, err))
		}
	}
	if c.Lower("exactly.once.support") == "required" {
		return problem("exactly.once.support", errors.New("the MQTT source delivers at least once: use requested"))
	}
	return checkConnection(ctx, c)
}

func checkSink(ctx context.Context, c *sdk.Config) []sdk.Problem {
	topic := expand(c.Text("mqtt.topic"), "topic", "key")
	if strings.Contains(topic, "${") {
		return problem("mqtt.topic", errors.New("the only placeholders are ${topic} and ${key}"))
	}
	if err := checkTopic(topic); err != nil {
		return problem("mqtt.topic", err)
	}
	return checkConnection(ctx, c)
}

// checkConnection connects with a random client identifier, because the identifier of a task would
// disconnect that task.
func checkConnection(ctx context.Context, c *sdk.Config) []sdk.Problem {
	const key = "mqtt.server.uri"
	uris := c.List(key)
	if len(uris) == 0 {
		return problem(key, errors.New("must list at least one broker"))
	}
	for _, uri := range uris {
		_, secure, err := parseURI(uri)
		if err == nil && !secure && c.Text("mqtt.ssl.trust.store.path")+c.Text("mqtt.ssl.key.store.path") != "" {
			err = errors.New("must start with ssl://, because a truststore or a keystore is set")
		}
		if err != nil {
			return problem(key, err)
		}
	}
	to, err := connect(ctx, c, session{clientID: "moldau" + rand.Text()[:16], clean: true})
	switch denied := errors.Is(err, reasonNotAuthorized) || errors.Is(err, reasonCredentials); {
	case err == nil:
		defer to.close()
		return to.supports(c)
	case c.Text("mqtt.client.id") != "" && (denied || errors.Is(err, reasonClientID)):
		return nil // the broker may accept only the configured identifier
	case denied:
		return problem("mqtt.username", err)
	}
	return problem(key, err)
}

// supports checks the configuration against the capabilities of the broker.
func (c *conn) supports(config *sdk.Config) []sdk.Problem {
	switch {
	case config.Number("mqtt.qos") > int64(c.qosMax):
		return problem("mqtt.qos", fmt.Errorf("the broker supports at most QoS %d", c.qosMax))
	case config.Bool("mqtt.retained.enabled") && !c.retains:
		return problem("mqtt.retained.enabled", errors.New("the broker does not support retained messages"))
	case config.Bool("mqtt.headers.enabled") && !c.v5:
		return problem("mqtt.headers.enabled", errors.New("user properties require MQTT 5"))
	}
	return nil
}

func warnQoS(c *sdk.Config) []sdk.Problem {
	if c.Number("mqtt.qos") == 0 {
		return problem("mqtt.qos", errors.New("QoS 0 has no acknowledgements, so messages may be lost: use 1"))
	}
	return nil
}

func warnSource(_ context.Context, c *sdk.Config) []sdk.Problem {
	if c.Bool("mqtt.clean.session.enabled") {
		return append(warnQoS(c), problem("mqtt.clean.session.enabled", errors.New("the broker discards messages while a task restarts: use false"))...)
	}
	return warnQoS(c)
}
