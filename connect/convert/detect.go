package convert

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/avro"
	"github.com/moldau/moldau/connect/internal/tabletask"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// Detector reads the keys and the values of one topic without a configured format. It accepts the formats of the
// registry, and JSON with an embedded schema. It never infers types from data. It implements tabletask.Decoder.
type Detector struct {
	topic      string
	registry   *serde.Registry // nil if the worker has none
	key, value readers
	// hasKeySubject is true once the topic's key subject has been found. Until then, plainKeys holds the IDs with
	// which plain keys have seemed to start.
	hasKeySubject bool
	plainKeys     map[serde.ID]bool
}

// readers holds the formats for one part of a record, with their caches.
type readers struct {
	registered map[schema.Type]format
	embedded   Converter
	// subject is that of TopicNameStrategy, and strategyProperty is the topic property that names another strategy.
	subject, strategyProperty string
	// admitted is nil unless the Detector is restricted. sharesNames then selects RecordNameStrategy.
	admitted    map[recordType]bool
	sharesNames bool
}

// NewDetector returns a Detector that uses the registry of the worker's converters, or else Options.Registry.
func NewDetector(topic string, worker map[string]string, o Options) (d *Detector, err error) {
	d = &Detector{topic: topic, plainKeys: map[serde.ID]bool{}}
	d.key = readers{subject: topic + "-key", strategyProperty: schemaapi.KeyStrategyProperty}
	d.value = readers{subject: topic + "-value", strategyProperty: schemaapi.ValueStrategyProperty}
	values := RegistryProperties(worker)
	if values["schema.registry.url"] == "" && o.Registry != nil {
		values["schema.registry.url"] = ownRegistryURL
	}
	if values["schema.registry.url"] != "" {
		c, _ := sdk.NewConfig(registryKeys(), values) // the client reports an invalid URL
		if d.registry, err = newRegistry(c, o); err != nil {
			return nil, err
		}
	}
	lossless, _ := sdk.NewConfig([]sdk.Key{uint64Key}, map[string]string{uint64Key.Name: "decimal"}) // valid
	for _, part := range []*readers{&d.key, &d.value} {
		part.registered = map[schema.Type]format{}
		open := &openJSONFormat{format: newJSONSchemaFormat(lossless)}
		formats := []format{newAvroFormat(lossless), open, newProtobufFormat(lossless)}
		for _, f := range formats {
			part.registered[f.kind()] = f
		}
		if part.embedded, err = New("json", nil, Options{}); err != nil {
			return nil, err
		}
	}
	return d, nil
}

// RegistryProperties returns the properties, without their prefix, of the worker's converter that names a registry.
func RegistryProperties(worker map[string]string) map[string]string {
	values := map[string]string{}
	for _, prefix := range []string{"value.converter.", "key.converter."} {
		if strings.TrimSpace(worker[prefix+"schema.registry.url"]) == "" {
			continue
		}
		for name, value := range worker { //det:ok builds a map
			if rest, ok := strings.CutPrefix(name, prefix); ok {
				values[rest] = value
			}
		}
		break
	}
	return values
}

// HasSchemas implements tabletask.Decoder. A registered subject outweighs an invalid first value.
func (d *Detector) HasSchemas(ctx context.Context, value []byte) (bool, error) {
	_, err := d.Value(ctx, value)
	if !errors.Is(err, tabletask.ErrUndecodable) {
		return err == nil, err
	}
	if errors.Is(err, errForeign) { // a binary table would hide the remedy, unless the value only resembles an ID
		id, payload, _ := serde.Split(value, nil) // has succeeded before
		if _, err := d.readRegistered(ctx, &readers{registered: d.value.registered}, id, payload); err == nil {
			return true, nil
		}
	}
	return d.hasSubject(ctx, d.value.subject)
}

// Value implements tabletask.Decoder.
func (d *Detector) Value(ctx context.Context, value []byte) (sdk.Data, error) {
	id, payload, err := serde.Split(value, nil)
	switch {
	case err != nil:
		return d.value.readEmbedded(ctx, value)
	case d.registry == nil:
		return sdk.Data{}, undecodable(errors.New("the value may have a schema ID, but the worker has no registry"))
	}
	return d.readRegistered(ctx, &d.value, id, payload)
}

// Key implements tabletask.Decoder.
func (d *Detector) Key(ctx context.Context, key []byte) (data sdk.Data, err error) {
	isRegistered, err := d.IsRegisteredKey(ctx, key)
	if isRegistered {
		id, payload, _ := serde.Split(key, nil) // has succeeded before
		data, err = d.readRegistered(ctx, &d.key, id, payload)
	} else if err == nil && mayBeEnvelope(key) {
		data, err = d.key.readEmbedded(ctx, key)
	}
	if errors.Is(err, tabletask.ErrUndecodable) {
		return sdk.Data{}, nil
	}
	return data, err
}

// IsRegisteredKey reports whether a key starts with a schema ID. A plain number also starts with a zero byte, so the
// topic must have a key subject.
func (d *Detector) IsRegisteredKey(ctx context.Context, key []byte) (_ bool, err error) {
	id, _, err := serde.Split(key, nil)
	if err != nil {
		return false, nil
	}
	if d.hasKeySubject || d.plainKeys[id] {
		return d.hasKeySubject, nil
	}
	if d.hasKeySubject, err = d.hasSubject(ctx, d.key.subject); err != nil {
		return false, err
	}
	if len(d.plainKeys) >= schemasMax {
		clear(d.plainKeys)
	}
	d.plainKeys[id] = true
	return d.hasKeySubject, nil
}

func (d *Detector) hasSubject(ctx context.Context, subject string) (bool, error) {
	if d.registry == nil {
		return false, nil
	}
	_, err := d.registry.StoredLatest(ctx, subject)
	if err == nil || isUnregistered(err) {
		return err == nil, nil
	}
	return false, retriable(err)
}

// isUnregistered reports whether the registry itself has responded that it has no such subject or schema.
func isUnregistered(err error) bool {
	const subjectNotFound, versionNotFound, schemaNotFound = 40401, 40402, 40403
	e, ok := errors.AsType[*serde.Error](err)
	return ok && e.Status == http.StatusNotFound &&
		slices.Contains([]int{subjectNotFound, versionNotFound, schemaNotFound}, e.Code)
}

func (d *Detector) readRegistered(ctx context.Context, part *readers, id serde.ID, payload []byte) (sdk.Data, error) {
	if id.Number <= 0 && id.GUID == (schema.GUID{}) {
		return sdk.Data{}, undecodable(serde.ErrNoSchema)
	}
	codec, err := d.registry.Codec(ctx, id)
	if isUnregistered(err) {
		return sdk.Data{}, undecodable(err)
	} else if err != nil {
		return sdk.Data{}, retriable(err)
	}
	if part.admitted != nil {
		if err := d.admit(ctx, part, recordType{id, serde.RecordName(codec.Schema(), payload)}); err != nil {
			return sdk.Data{}, err
		}
	}
	data, err := part.registered[codec.Schema().Type()].read(codec, payload)
	if errors.Is(err, avro.ErrRecursive) {
		payload, err = codec.ToJSON(payload)
		data = sdk.Data{Schema: sdk.Optional(sdk.String), Value: string(payload)}
	}
	if err != nil {
		return sdk.Data{}, undecodable(fmt.Errorf("schema %s: %w", id, err))
	}
	return data, nil
}

var errNoSchema = errors.New("the value has neither a schema ID nor an embedded schema")

func mayBeEnvelope(b []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(b), []byte("{")) && bytes.Contains(b, []byte(`"schema"`))
}

func (part *readers) readEmbedded(ctx context.Context, b []byte) (sdk.Data, error) {
	if !mayBeEnvelope(b) {
		return sdk.Data{}, undecodable(errNoSchema)
	}
	data, err := part.embedded.Read(ctx, "", b)
	if err == nil && data.Schema == nil {
		err = errNoSchema
	}
	if err != nil {
		return sdk.Data{}, undecodable(err)
	}
	return data, nil
}

func undecodable(cause error) error { return fmt.Errorf("%w: %w", tabletask.ErrUndecodable, cause) }
