package convert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// subjectStrategies lists the supported subject name strategies.
var subjectStrategies = []string{"TopicNameStrategy", "RecordNameStrategy", "TopicRecordNameStrategy"}

func registryKeys() []sdk.Key {
	strategy := func(value string) error {
		_, err := strategyOf(value)
		return err
	}
	return []sdk.Key{
		{Name: "schema.registry.url", Need: true, Doc: "The URL of the Schema Registry, in the form " +
			"http://host:port. It is optional if the worker's node runs a registry."},
		{Name: "basic.auth.user.info", Also: []string{"schema.registry.basic.auth.user.info"}, Type: sdk.Password, Doc: "The credentials for the Schema Registry, in the form user:password."},
		{Name: "basic.auth.credentials.source", Default: "URL", OneOf: []string{"URL", "USER_INFO"}, Doc: "The source of the basic authentication credentials: the URL or basic.auth.user.info."},
		{Name: "bearer.auth.token", Type: sdk.Password, Doc: "The bearer token for the Schema Registry."},
		{Name: "bearer.auth.credentials.source", Default: "STATIC_TOKEN", OneOf: []string{"STATIC_TOKEN"}, Doc: "The source of the bearer token."},
		{Name: "proxy.host", Also: []string{"schema.registry.proxy.host"}, Doc: "The host of an HTTP proxy for the Schema Registry. By default, the converter connects directly."},
		{Name: "proxy.port", Also: []string{"schema.registry.proxy.port"}, Type: sdk.Number, Default: "-1", Min: -1, Max: 65535, Doc: "The port of that proxy."},
		{Name: "auto.register.schemas", Type: sdk.Bool, Default: "true", Doc: "Whether to register schemas automatically. If false, values are written with the subject's latest schema."},
		{Name: "use.latest.version", Type: sdk.Bool, Default: "false", Doc: "Whether to always write with the subject's latest schema. Requires auto.register.schemas=false."},
		{Name: serde.IgnoreRulesProperty, Type: sdk.Bool, Default: "false", Doc: "Whether to write with schemas whose data contract rules Moldau cannot run. Conditions are then not checked, and fields that a rule encrypts are written in plaintext."},
		{Name: "key.subject.name.strategy", Default: "TopicNameStrategy", Check: strategy, Doc: "The subject name strategy for key schemas."},
		{Name: "value.subject.name.strategy", Default: "TopicNameStrategy", Check: strategy, Doc: "The subject name strategy for value schemas."},
	}
}

// registryNoEffect lists the properties that only tune Confluent's libraries or request behavior
// that always applies.
var registryNoEffect = []string{"schemas.cache.config", "max.schemas.per.subject", "enhanced.avro.schema.support", "connect.meta.data", "scrub.invalid.names", "schemas.cache.size"}

func strategyOf(class string) (string, error) {
	for _, s := range subjectStrategies {
		if class == s || strings.HasSuffix(class, "."+s) {
			return s, nil
		}
	}
	return "", fmt.Errorf("unknown strategy %s: must be one of %s", class, strings.Join(subjectStrategies, ", "))
}

// format is implemented by the Avro, Protobuf and JSON Schema encodings.
type format interface {
	kind() schema.Type
	// text returns the schema text for a Connect schema. For Protobuf, latest is the subject's latest
	// version, if there is one.
	text(s *sdk.Schema, latest *serde.Codec, key bool) (string, error)
	// write encodes the payload with a codec's schema. The next call may overwrite the result.
	write(codec *serde.Codec, d sdk.Data) ([]byte, error)
	read(codec *serde.Codec, payload []byte) (sdk.Data, error)
}

// registryConverter is a converter that stores its schemas in a Schema Registry.
type registryConverter struct {
	format
	registry *serde.Registry
	key      bool
	register bool
	strategy string
	known    map[schemaUse]*target
	// shapes is keyed by the topic and the Connect schema as JSON. Each schemaless value has a new schema, and
	// deriving its text would cost far more than writing the value.
	shapes map[string]*target
	shape  []byte             // the buffer for a key of shapes
	texts  map[string]*target // keyed by subject and text
	// registered holds the schema that was last used for each subject.
	registered map[string]*serde.Codec
}

type schemaUse struct {
	topic  string
	schema *sdk.Schema
}

// target is a registered schema.
type target struct {
	id    serde.ID
	codec *serde.Codec
}

func newRegistry(c *sdk.Config, o Options) (*serde.Registry, error) {
	config := serde.Config{URL: strings.TrimSpace(strings.Split(c.Text("schema.registry.url"), ",")[0]), Token: c.Text("bearer.auth.token"), HTTP: o.HTTP}
	config.IgnoreRules = c.Bool(serde.IgnoreRulesProperty)
	if c.Lower("basic.auth.credentials.source") == "user_info" || c.Given("basic.auth.user.info") {
		config.User, config.Password, _ = strings.Cut(c.Text("basic.auth.user.info"), ":")
	}
	if config.URL == ownRegistryURL {
		config.HTTP = o.Registry
	} else if c.Text("proxy.host") != "" {
		proxy, err := url.Parse("http://" + net.JoinHostPort(c.Text("proxy.host"), fmt.Sprint(c.Number("proxy.port"))))
		if err != nil || proxy.Path != "" || proxy.User != nil {
			return nil, errors.New("proxy.host must be a host name or an IP address, and requires proxy.port")
		}
		config.HTTP = httpclient.WithProxy(config.HTTP, proxy)
	}
	return serde.NewRegistry(config)
}

func openRegistry(newFormat func(*sdk.Config) format) func(*sdk.Config, Options) (Converter, error) {
	return func(c *sdk.Config, o Options) (Converter, error) {
		registry, err := newRegistry(c, o)
		if err != nil {
			return nil, err
		}
		which := "value"
		if o.Key {
			which = "key"
		}
		strategy, err := strategyOf(c.Text(which + ".subject.name.strategy"))
		return &registryConverter{
			format: newFormat(c), registry: registry, key: o.Key, strategy: strategy,
			register: c.Bool("auto.register.schemas") && !c.Bool("use.latest.version"),
			known:    map[schemaUse]*target{}, texts: map[string]*target{}, registered: map[string]*serde.Codec{},
			shapes: map[string]*target{},
		}, err
	}
}

func (r *registryConverter) subject(topic string, s *sdk.Schema) string {
	name := cmp.Or(s.Name, "ConnectDefault")
	switch r.strategy {
	case "RecordNameStrategy":
		return name
	case "TopicRecordNameStrategy":
		return topic + "-" + name
	}
	if r.key {
		return topic + "-key"
	}
	return topic + "-value"
}

func (r *registryConverter) Write(ctx context.Context, topic string, d sdk.Data) ([]byte, error) {
	if d.Value == nil {
		return nil, nil
	}
	find := r.target
	if d.Schema == nil {
		d.Schema, d.Value = sdk.Infer(d.Value)
		find = r.targetOfShape
	}
	to, err := find(ctx, topic, d.Schema)
	if err != nil {
		return nil, retriable(err)
	}
	err = to.codec.CheckWritable()
	if err != nil {
		return nil, fmt.Errorf("schema %s: %w", to.id, err)
	}
	payload, err := r.write(to.codec, d)
	if err != nil {
		return nil, adviseSetting(Options{Key: r.key}.part(), err)
	}
	return append(to.id.Append(make([]byte, 0, len(payload)+5)), payload...), nil
}

// retriable marks connection failures and server errors of the registry as retriable.
func retriable(err error) error {
	var registryErr *serde.Error
	var unreachable *url.Error
	if errors.As(err, &registryErr) && registryErr.Status >= 500 || errors.As(err, &unreachable) {
		return sdk.Retriable(err)
	}
	return err
}

func (r *registryConverter) target(ctx context.Context, topic string, s *sdk.Schema) (*target, error) {
	use := schemaUse{topic, s}
	if t := r.known[use]; t != nil {
		return t, nil
	}
	t, err := r.targetOfShape(ctx, topic, s)
	if err == nil {
		remember(r.known, use, t)
	}
	return t, err
}

// targetOfShape is like target, but does not retain s.
func (r *registryConverter) targetOfShape(ctx context.Context, topic string, s *sdk.Schema) (*target, error) {
	shape, err := AppendSchema(append(r.shape[:0], topic...), s)
	if err != nil { // the format decides whether it supports the schema
		return r.resolve(ctx, topic, s)
	}
	r.shape = shape
	t := r.shapes[string(shape)]
	if t != nil {
		return t, nil
	}
	t, err = r.resolve(ctx, topic, s)
	if err == nil {
		remember(r.shapes, string(shape), t)
	}
	return t, err
}

// remember adds an entry to a cache, which it clears first if it is full.
func remember[K comparable, V any](cache map[K]V, key K, value V) {
	if len(cache) >= schemasMax {
		clear(cache)
	}
	cache[key] = value
}

// resolve registers a schema, or finds the latest version of its subject.
func (r *registryConverter) resolve(ctx context.Context, topic string, s *sdk.Schema) (*target, error) {
	subject, text := r.subject(topic, s), ""
	if r.register {
		latest, err := r.latest(ctx, subject)
		if err != nil {
			return nil, err
		}
		if text, err = r.text(s, latest, r.key); err != nil {
			return nil, err
		}
	}
	t := r.texts[subject+"\n"+text]
	if t == nil {
		t = &target{}
		if !r.register {
			latest, err := r.registry.Version(ctx, subject, -1)
			if err != nil {
				return nil, err
			}
			t.id, t.codec = latest.ID, latest.Codec
		} else {
			var err error
			if t.id, err = r.registry.Register(ctx, subject, r.kind(), text); err != nil {
				return nil, err
			}
			if t.codec, err = r.registry.Codec(ctx, t.id); err != nil {
				return nil, r.nameSubject(ctx, subject, err)
			}
		}
		remember(r.texts, subject+"\n"+text, t)
	}
	remember(r.registered, subject, t.codec)
	return t, nil
}

// nameSubject replaces the denial of a schema ID with that of its subject. The former hides the names of the
// subjects, so it advises access to all of them.
func (r *registryConverter) nameSubject(ctx context.Context, subject string, err error) error {
	if denial, ok := errors.AsType[*serde.Error](err); !ok || denial.Status != http.StatusForbidden {
		return err
	}
	_, named := r.registry.Version(ctx, subject, -1)
	return cmp.Or(named, err)
}

// latest returns the version of a subject from which a Protobuf schema takes its field numbers, or
// nil if there is none.
func (r *registryConverter) latest(ctx context.Context, subject string) (*serde.Codec, error) {
	if r.kind() != schema.Protobuf {
		return nil, nil
	}
	if codec := r.registered[subject]; codec != nil {
		return codec, nil
	}
	latest, err := r.registry.Version(ctx, subject, -1)
	var missing *serde.Error
	switch {
	case errors.As(err, &missing) && missing.Status == http.StatusNotFound:
		return nil, nil
	case err != nil:
		return nil, err
	}
	return latest.Codec, nil
}

func (r *registryConverter) Read(ctx context.Context, _ string, b []byte) (sdk.Data, error) {
	if b == nil {
		return sdk.Data{}, nil
	}
	id, payload, err := serde.Split(b, nil)
	if err != nil {
		return sdk.Data{}, err
	}
	codec, err := r.registry.Codec(ctx, id)
	if err != nil {
		return sdk.Data{}, retriable(err)
	}
	d, err := r.read(codec, payload)
	return d, adviseSetting(Options{Key: r.key}.part(), err)
}
