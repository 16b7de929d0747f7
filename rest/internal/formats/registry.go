package formats

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/httpclient/registryclient"
	"github.com/moldau/moldau/internal/security/denial"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/rest/internal/wire"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// The subject name strategies.
const (
	TopicName       = "TOPIC_NAME"
	RecordName      = "RECORD_NAME"
	TopicRecordName = "TOPIC_RECORD_NAME"
)

// Config configures a Registry.
type Config struct {
	Clock clock.Clock
	// HTTP supplies the registry's address and the credentials.
	HTTP *http.Client
	// SharedLogin is true if all callers reach the registry with the same configured credentials.
	SharedLogin bool
	// KeyStrategy and ValueStrategy apply to requests that name no strategy.
	KeyStrategy, ValueStrategy string
	// CheckSubject requires that a schema ID is registered under the record's subject.
	CheckSubject bool
	// IgnoreRules is the value of serde.Config.IgnoreRules.
	IgnoreRules bool
}

// Registry finds the schemas for the caller in a context. It is safe for concurrent use.
type Registry struct {
	config Config
	api    registryclient.Client
	texts  *serde.Registry
	cache  cache
}

// NewRegistry returns a Registry. It sends no request.
func NewRegistry(config Config) (*Registry, error) {
	const placeholder = "http://registry"
	texts, err := serde.NewRegistry(serde.Config{URL: placeholder, HTTP: config.HTTP, CodecsMax: 16, IgnoreRules: config.IgnoreRules})
	return &Registry{
		config: config, texts: texts, cache: cache{clock: config.Clock, entries: map[cacheKey]cacheEntry{}},
		api: registryclient.Client{Endpoint: jsonapi.Endpoint{Name: "the schema registry", URL: placeholder, HTTP: config.HTTP}},
	}, err
}

// Selector describes the schema of a key or a value. Without an ID, a text or a version, it selects the latest version.
type Selector struct {
	Topic             string
	IsKey             bool
	Format            Format // required with Text
	Subject, Strategy string
	ID, Version       wire.Number[int32]
	Text              string
}

// Resolve returns the selected schema. It registers a text that the subject does not have.
func (r *Registry) Resolve(ctx context.Context, s Selector) (*Schema, error) {
	load, ttl := r.withVersion, cacheTTL
	switch {
	case s.ID.Given:
		load = r.withID
	case s.Text != "":
		load = r.withText
	case s.Version.Value <= 0:
		ttl = latestTTL
	}
	found, err := r.cache.get(cacheKey{caller: service.CallerOf(ctx).Identity(), selector: s}, ttl, func() (*Schema, error) { return load(ctx, s) })
	if err == nil && found.unwritable != nil {
		return nil, wire.Errorf(wire.InvalidSchema, "Cannot write with schema %s: %v", found.ID, found.unwritable)
	}
	if err != nil && s.Text != "" {
		return nil, explain("Error when registering schema", err)
	}
	return found, explain("Cannot look up the schema", err)
}

func (r *Registry) byID(ctx context.Context, id serde.ID) (*Schema, error) {
	found, err := r.cache.get(cacheKey{caller: service.CallerOf(ctx).Identity(), id: id}, cacheTTL, func() (*Schema, error) {
		if id.GUID == (schema.GUID{}) {
			return r.fetch(ctx, id.Number)
		}
		codec, err := r.texts.Codec(ctx, id)
		if err != nil {
			return nil, err
		}
		return newSchema(id, codec.Schema(), r.config.Clock)
	})
	if statusOf(err) == http.StatusNotFound {
		return nil, err // the record is invalid
	}
	return found, explain("Cannot look up the schema", err)
}

func (r *Registry) fetch(ctx context.Context, id int32) (*Schema, error) {
	stored, err := r.texts.StoredByID(ctx, id)
	if err != nil {
		return nil, err
	}
	parsed, err := schema.ParseStored(stored.Type, stored.Text, stored.Sources...)
	if err != nil {
		return nil, err
	}
	found, err := newSchema(stored.ID, parsed, r.config.Clock)
	if err != nil {
		return nil, err
	}
	found.unwritable = stored.Unwritable
	return found, nil
}

func (r *Registry) withID(ctx context.Context, s Selector) (*Schema, error) {
	invalid := func(format Format, reason string) error {
		return wire.Errorf(wire.InvalidSchema, "Invalid schema. format = %s, schema_id = %d: %s.", format, s.ID.Value, reason)
	}
	found, err := r.fetch(ctx, s.ID.Value)
	if statusOf(err) == http.StatusNotFound {
		return nil, invalid(cmp.Or(s.Format, "unknown"), "the registry has no such schema")
	}
	if err != nil {
		return nil, err
	}
	found.Subject, err = r.subject(s, found.codec.Schema().Name())
	if err != nil {
		return nil, err
	}
	var versions []registryclient.Schema
	if err := r.api.Call(ctx, http.MethodGet, jsonapi.Path("schemas", "ids", found.ID.String(), "versions"), nil, &versions); err != nil {
		return nil, err
	}
	for _, v := range versions {
		if v.Subject == found.Subject {
			found.Version = v.Version
		}
	}
	if found.Version == 0 && r.config.CheckSubject {
		return nil, invalid(found.Format, "it is not registered under the subject "+found.Subject)
	}
	return found, nil
}

func (r *Registry) withVersion(ctx context.Context, s Selector) (*Schema, error) {
	subject, err := r.subject(s, "")
	if err != nil {
		return nil, err
	}
	version, err := r.texts.Version(ctx, subject, int(s.Version.Or(registryclient.Latest)))
	if statusOf(err) == http.StatusNotFound {
		return nil, wire.Errorf(http.StatusBadRequest, "Cannot find the schema: %v. Data without a schema needs the type JSON, STRING or BINARY.", err)
	}
	if err != nil {
		return nil, err
	}
	found, err := newSchema(version.ID, version.Codec.Schema(), r.config.Clock)
	if err != nil {
		return nil, err
	}
	found.Subject, found.Version = subject, version.Version
	found.unwritable = version.Codec.CheckWritable()
	return found, nil
}

func (r *Registry) withText(ctx context.Context, s Selector) (*Schema, error) {
	var found *Schema
	parsed, err := schema.Parse(s.Format.schemaType(), s.Text)
	if err == nil {
		found, err = newSchema(serde.ID{}, parsed, r.config.Clock)
	}
	if err != nil {
		return nil, wire.Errorf(wire.InvalidSchema, "Invalid schema: %v", err)
	}
	subject, err := r.subject(s, parsed.Name())
	if err != nil {
		return nil, err
	}
	text := registryclient.Schema{Type: string(parsed.Type()), Schema: s.Text}
	version, err := r.api.LookUp(ctx, subject, text, false)
	if statusOf(err) == http.StatusNotFound {
		version, err = r.register(ctx, s.Topic, subject, text)
	}
	if err != nil {
		return nil, err
	}
	found.ID.Number, found.Subject, found.Version = int32(version.ID), subject, version.Version
	stored, err := r.texts.StoredByID(ctx, found.ID.Number) // a text inherits the rules of its subject
	if err != nil {
		return nil, err
	}
	found.unwritable = stored.Unwritable
	return found, nil
}

func (r *Registry) register(ctx context.Context, topic, subject string, text registryclient.Schema) (version registryclient.Schema, err error) {
	caller, topics := service.CallerOf(ctx), []string{topic}
	if r.config.SharedLogin { // the registry cannot authorize the caller
		owner, isKey := strings.CutSuffix(subject, "-key")
		if !isKey {
			owner = strings.TrimSuffix(subject, "-value")
		}
		topics = append(topics, owner)
	}
	caller.ForgetOperations()
	allowed, err := caller.MayEach(ctx, kmsg.ACLOperationWrite, topics)
	if err != nil {
		return version, err
	}
	if i := slices.Index(allowed, false); i >= 0 {
		return version, wire.Errorf(wire.Unauthorized, "Registering a schema under the subject %s requires the Write permission on the topic %s%s", subject, topics[i],
			denial.Permission{User: caller.Name, Operation: acl.Write, Resource: acl.Topic, Name: topics[i]}.Remedy())
	}
	if version, err = r.api.Register(ctx, subject, text, false); err != nil || version.Version > 0 {
		return version, err
	}
	return r.api.LookUp(ctx, subject, text, false)
}

// subject returns the subject for a selector. record is the name in the schema, or empty if it is unknown.
func (r *Registry) subject(s Selector, record string) (string, error) {
	strategy, suffix := r.config.ValueStrategy, "-value"
	if s.IsKey {
		strategy, suffix = r.config.KeyStrategy, "-key"
	}
	switch strategy = cmp.Or(s.Strategy, strategy); {
	case s.Subject != "":
		return s.Subject, nil
	case strategy == TopicName:
		return s.Topic + suffix, nil
	case strategy != RecordName && strategy != TopicRecordName:
		return "", wire.Errorf(http.StatusBadRequest, "The subject name strategy must be %s, %s or %s.", TopicName, RecordName, TopicRecordName)
	case record == "":
		return "", wire.Errorf(http.StatusBadRequest, "The strategy %s requires the text or the ID of a schema that has a name.", strategy)
	case strategy == RecordName:
		return record, nil
	}
	return s.Topic + "-" + record, nil
}

// statusOf returns the HTTP status of an error, or zero if the registry did not respond.
func statusOf(err error) int {
	if e, ok := errors.AsType[*serde.Error](err); ok {
		return e.Status
	}
	if e, ok := errors.AsType[*wire.Error](err); ok {
		return e.Status()
	}
	return jsonapi.StatusOf(err)
}

func unavailable(err error) bool {
	status := statusOf(err)
	return err != nil && (status == 0 || status >= http.StatusTooManyRequests)
}

func explain(action string, err error) error {
	if _, explained := errors.AsType[*wire.Error](err); explained || err == nil {
		return err
	}
	if status := statusOf(err); status == http.StatusUnauthorized || status == http.StatusForbidden {
		return wire.Errorf(wire.Unauthorized, "%s: %v", action, err)
	}
	return wire.Errorf(wire.RegistryFailed, "%s: %v", action, err)
}
